"""Runs a ticket rush on the example shop's page, with a private store and a fake Stripe server."""

import secrets
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from emporium.admin.inspect.findings import Finding
from emporium.client.addresses import direct_request
from emporium.client.http_client import Client
from emporium.core.ops.config.token_files import token_to_send
from emporium.lab.bench.cpu_time import tree_ms
from emporium.lab.bench.faults.lasting_faults import wait_for_failback
from emporium.lab.bench.rush.rush import other_items
from emporium.lab.bench.rush.rush_checks import check_sale, finding
from emporium.lab.bench.rush.rush_sale import KILL_AT, READ_S, Progress, Sale, require_open_files
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.workload.crowd import LIMIT, TICKET, Size
from emporium.lab.workload.latencies import percentile
from emporium.local.layout import DEFAULT_COUNTS
from emporium.local.ports import free_base
from tests.benchmarks.page_rush.checks import Objects, promptness, wrong_outcomes, wrong_payments
from tests.benchmarks.page_rush.servers import GUNICORN, HOST, serving, shop_behind_nginx
from tests.benchmarks.page_rush.slow_stripe import create_app
from tests.benchmarks.page_rush.visitors import Arrivals, Visitors

PRIVATE: Final = (("PRIVATE", "true"),)
FAKE_APP: Final = f"{create_app.__module__}:create_app()"
# gunicorn's arguments for the fake Stripe server. It must be a single process, because its state is
# in memory. It needs many threads, because each webhook call blocks one until the shop responds.
FAKE: Final = (FAKE_APP, "--threads", "256", "--worker-connections", "4096")


@dataclass(frozen=True, slots=True)
class Result:
    """A finished rush. `seconds` is the time taken to serve all visitors and sell all tickets."""

    seconds: float
    figures: dict[str, float]
    checks: list[Finding]
    promptness: Finding  # unlike `checks`, it depends on the machine's speed


def run(example: Path, size: Size, arrivals: Arrivals, progress: Progress) -> Result:
    """Run and check a rush on the shop in the directory `example`."""
    require_open_files(size.connections + round(arrivals.forms_per_s * arrivals.seconds))
    progress(f"Page: starting a store, the shop and nginx for {size.buyers:,} visitors")
    with (
        LocalCluster.fresh(
            DEFAULT_COUNTS, items=other_items(size), edition="shop", faults=False, settings=PRIVATE
        ) as store,
        Client(store.frontends(), token=store.operator_token(), direct=True) as client,
    ):
        client.create_item(
            TICKET, topic="tickets", price=4_500, stock=size.tickets, limit_per_customer=LIMIT
        )
        wait_for_failback(store)
        port = free_base(HOST, [0, 1])
        settings = dict(
            {name: secrets.token_hex() for name in ("KEY_SECRET", "STRIPE_KEY", "WEBHOOK_SECRET")},
            FRONTENDS=",".join(store.frontends()),
            SELL_TOKEN=token_to_send(store.folder.sell_token_file),
            CURRENCY="usd",
            SHOP_URL=f"http://{HOST}:{port}",
            STRIPE_API=f"http://{HOST}:{port + 1}",
            no_proxy=HOST,
        )
        options = "--pythonpath", str(example), "--bind", f"{HOST}:{port + 1}"
        with (
            serving(port + 1, *GUNICORN, *FAKE, *options, **settings) as fake,
            shop_behind_nginx(example, settings) as pids,
        ):
            stripe = settings["STRIPE_API"], settings["STRIPE_KEY"]
            visitors = Visitors(size, arrivals, settings["SHOP_URL"], *stripe)
            sale = Sale(store, visitors, progress)
            pids["fake of Stripe"] = fake
            before = _cpu_seconds(pids)
            first_s, last_s = arrivals.start_s, arrivals.start_s + arrivals.seconds
            progress(f"  {len(visitors.scheduled):,} forms from {first_s:.0f} s to {last_s:.0f} s")
            sale.run(visitors.run, kill_at_s=first_s + KILL_AT * arrivals.seconds)
            seconds = visitors.now()
            used = {name: now - before[name] for name, now in _cpu_seconds(pids).items()}
            stored = sale.finish(client)
            sessions, refunds = _list(*stripe, "checkout/sessions"), _list(*stripe, "refunds")
    wrong = [*visitors.wrong, *wrong_outcomes(visitors.buyers, sessions, stored.orders)]
    payments = finding(
        "the payments match the tickets",
        list(wrong_payments(sessions, refunds, stored.orders)),
        f"{sum(each.has_paid for each in visitors.buyers):,} payments, {len(refunds):,} refunds",
    )
    checks = check_sale(size.tickets, stored, wrong, f"{visitors.answered:,} visitors")
    figures = _figures(visitors, arrivals)
    if sale.kill:
        figures["leader killed after the first form, ms"] = 1000 * (sale.kill[1] - first_s)
    return Result(seconds, figures | used, [*checks, payments], promptness(visitors.scheduled))


def _cpu_seconds(pids: dict[str, int]) -> dict[str, float]:
    used = {name: tree_ms(pid) / 1000 for name, pid in pids.items()}
    used["load generator"] = time.process_time()
    return {f"CPU time, {name}, s": seconds for name, seconds in used.items()}


def _list(url: str, key: str, kind: str) -> Objects:
    found: list[dict[str, Any]] = []
    url, headers = f"{url}/v1/{kind}?limit=100", {"Authorization": f"Bearer {key}"}
    while True:
        after = f"&starting_after={found[-1]['id']}" if found else ""
        page = direct_request("GET", url + after, headers=headers, timeout=READ_S).json()
        found += page["data"]
        if not page["has_more"]:
            return found


def _figures(visitors: Visitors, arrivals: Arrivals) -> dict[str, float]:
    answers_ms = [1000 * each.answer_s for each in visitors.scheduled]
    checkouts_ms = [1000 * each.checkout_s for each in visitors.scheduled]
    waits = {"page": visitors.views_ms, "payment page or rejection": checkouts_ms}
    return {
        **{
            f"wait for the seat or rejection, {name}, ms": percentile(answers_ms, share)
            for name, share in (("p50", 0.5), ("p95", 0.95), ("max", 1))
        },
        "page views per second during the forms": visitors.views_during_forms / arrivals.seconds,
        "time until the last ticket is paid, s": visitors.last_sale_s,
        "visitors who sent the form": len(visitors.buyers),
        **{
            f"wait for the {name}, p{rank}, ms": percentile(values, rank / 100)
            for name, values in waits.items()
            for rank in (50, 99)
            if values
        },
        "busy responses": visitors.retries.total() - visitors.retries[0],
        "broken connections and timeouts": visitors.retries[0],
    }
