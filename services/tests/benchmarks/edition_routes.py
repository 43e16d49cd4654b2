"""Compares the throughput of the editions' purchase routes with `/v1/orders` on the same store."""

import argparse
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial

from emporium.client.addresses import direct_request
from emporium.editions import find_edition
from emporium.lab.bench import systems_under_test, wrk
from emporium.lab.bench.baselines import tuned_results
from emporium.lab.bench.baselines.tuned_comparison import drain
from emporium.lab.bench.baselines.tuned_results import Round
from emporium.lab.bench.measuring import Aim, ratios, spread
from emporium.lab.bench.wrk_workloads import ITEMS_FILE, ORDER, Workload
from emporium.lab.cluster.local import LocalCluster
from emporium.local.errors import LocalError

CLIENTS = (9, 256)
COUNTS = {"frontend": 1, "catalog": 3, "order": 3}
BASELINE = "/v1/orders"

# Several dialects report a failed purchase with status 200, so the body decides.
_COUNTING = """
completed = 0
function request() return %s end
function response(status, headers, body)
  if status < 300 and body:match('%s') then completed = completed + 1
  elseif status < 400 then expected_errors = (expected_errors or 0) - 1 end
end
"""


def workload(request: str, success: str) -> Workload:
    """Purchases of `ORDER`'s items. `request` is a Lua expression, and `success` is a Lua pattern
    for the body of a successful response. Any other response counts as failed."""
    return Workload(ORDER.script + "\n" + _COUNTING % (request, success))


@dataclass(frozen=True, slots=True)
class Route:
    """An edition's purchase route, on a store with the settings of a course design."""

    name: str
    edition: str
    design: str
    workload: Workload
    minimum: float  # of the ratio to `BASELINE`


# Like the designs' clients, these workloads send no idempotency key.
_BUY = 'wrk.format("GET", "/buy?item_number=" .. next_item())'
_POST = """post("/orders", nil, ('{"name":"%d","quantity":1}'):format(next_item()))"""
ROUTES = (
    Route("/buy", "bookstore", "000", workload(_BUY, '"Success"'), 0.7),
    Route("POST /orders", "toys", "004", workload(_POST, "^%d+$"), 0.85),
)
V1 = workload("purchase(next_item())", '"number":')


def order_count(cluster: LocalCluster) -> int:
    """The number of orders in the store."""
    (url,) = cluster.frontends()
    headers = {"Authorization": f"Bearer {cluster.operator_token()}"}
    response = direct_request(
        "GET", f"{url}/v1/orders?limit=1", headers=headers, timeout=wrk.TIMEOUT_S
    )
    if not response.ok:
        raise LocalError(f"cannot count the orders: {response.text.strip()}")
    return int(response.json()["watermark"])


def measure(cluster: LocalCluster, purchases: Workload, clients: int, seconds: int) -> Round:
    """Run one round. Raises LocalError unless every response was a success with a new order."""
    (address,) = systems_under_test.frontends_of(cluster)
    before = order_count(cluster)
    load = wrk.run(address, purchases, clients, seconds)
    drain(address)
    placed = order_count(cluster) - before - 1  # `drain` places one
    if load.failed or not 0 < load.completed <= placed:
        raise LocalError(
            f"{load.completed} purchases succeeded and {load.failed} failed,"
            f" and the store has {placed} new orders"
        )
    return Round(load, {})


def compare(route: Route, rounds: int, seconds: int) -> Iterator[tuple[str, bool]]:
    """For each number of clients, yield a result line and whether the ratio meets its target."""
    defaults = find_edition(route.edition, route.design).defaults
    with LocalCluster.fresh(
        COUNTS,
        items=ITEMS_FILE,
        edition=route.edition,
        cache_mode=defaults.cache_mode or "server",
        faults=False,
        settings=(("DIALECT", defaults.dialect), ("ORDER_MODE", defaults.order_mode)),
    ) as cluster:
        for clients in CLIENTS:
            progress(title := f"{route.name}, {clients} clients")
            loads = {route.name: route.workload, BASELINE: V1}
            turns = {
                name: partial(measure, cluster, load, clients, seconds)
                for name, load in loads.items()
            }
            found = tuned_results.in_turns(turns, rounds, progress)
            own, baseline = ([each.load.rate for each in found[name]] for name in loads)
            ratio, aim = ratios(own, baseline), Aim(route.minimum, f"at least {route.minimum}")
            line = (
                f"{title}: {spread(own).text('{:.0f}')}/s;"
                f" {BASELINE}: {spread(baseline).text('{:.0f}')}/s;"
                f" ratio {ratio.text('{:.3f}')}, {aim.verdict(ratio.median)}"
            )
            yield line, aim.met(ratio.median)


def progress(text: str) -> None:
    """Show a line of progress."""
    sys.stderr.write(f"{text}\n")


def positive(text: str) -> int:
    """Parse an option's value."""
    if not text.isdecimal() or not int(text):
        raise argparse.ArgumentTypeError(f"must be a positive integer, not {text!r}")
    return int(text)


def main(arguments: list[str]) -> int:
    """Print the results. Returns 1 if a purchase failed or a ratio misses its target."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=positive, default=7, help="rounds per route (default: 7)")
    parser.add_argument("--seconds", type=positive, default=2, help="round length (default: 2)")
    options = parser.parse_args(arguments)
    try:
        wrk.require()
        results = [
            result for route in ROUTES for result in compare(route, options.rounds, options.seconds)
        ]
    except LocalError as error:
        progress(f"error: {error}")
        return 1
    lines = [systems_under_test.machine_line(), *(line for line, _ in results)]
    sys.stdout.writelines(f"{line}\n" for line in lines)
    return 0 if all(met for _, met in results) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
