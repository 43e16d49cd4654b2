"""The rush benchmark: many buyers compete for few tickets while the catalog leader is killed."""

import math
import time
from collections import Counter, defaultdict
from dataclasses import asdict, dataclass
from functools import partial
from typing import Any, Final

from emporium.admin.inspect.findings import Finding
from emporium.client.http_client import Client, NoAnswerError, StoreError
from emporium.core.contracts.messages.catalog_requests import OUT_OF_STOCK
from emporium.core.contracts.messages.events import EXPIRED
from emporium.core.contracts.messages.shop_requests import CUSTOMER_LIMIT
from emporium.core.ops.config.token_files import token_to_send
from emporium.core.ops.telemetry.scrape import read_metrics
from emporium.lab.bench.cpu_time import ROLE_ORDER
from emporium.lab.bench.faults.lasting_faults import wait_for_failback
from emporium.lab.bench.rush import rush_history
from emporium.lab.bench.rush.rush_checks import check, check_memory
from emporium.lab.bench.rush.rush_sale import INTERVAL_S, Progress, Sale, require_open_files
from emporium.lab.bench.systems_under_test import frontends_of
from emporium.lab.checkers.shop_feed import ShopFeed
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import DeadlinePassedError, FaultInjectionError
from emporium.lab.downtime import longest_gap
from emporium.lab.workload.crowd import CONFIRM, LIMIT, TICKET, Crowd, Size
from emporium.lab.workload.latencies import percentile
from emporium.local.errors import LocalError
from emporium.local.layout import DEFAULT_COUNTS

FULL: Final = Size(buyers=100_000, connections=2_000, tickets=2_000, items=5_000, browsers=20)
QUICK: Final = Size(buyers=10_000, connections=200, tickets=200, items=500, browsers=2)
LOOK_FIRST_FACTOR: Final = 10  # multiplies the number of buyers if they check availability first
TOPICS: Final = 100
FIGURES: Final = {  # JSON field: label, unit, decimal places
    "sold_out_s": ("time until the first sold-out answer", "s", 2),
    "last_sale_s": ("time until the last ticket is confirmed", "s", 2),
    "all_answered_s": ("time until every buyer has an answer", "s", 2),
    "answers_per_s": ("buyers answered", "per s", 0),
    "p50_ms": ("wait for an answer, p50", "ms", 0),
    "p99_ms": ("wait for an answer, p99", "ms", 0),
    "killed_s": ("time of the leader kill", "s", 2),
    "downtime_ms": ("write downtime at the kill", "ms", 0),
    "write_503s": ("503s to buyers", "responses", 0),
    "read_503s": ("503s to searches, item reads and dashboards", "responses", 0),
    "broken": ("buyers' broken connections and timeouts", "requests", 0),
    "searches": ("searches served", "requests", 0),
    "reads": ("item reads served", "requests", 0),
    "dashboard_updates": ("dashboard updates served", "requests", 0),
    "abandoned": ("abandoned checkouts", "holds", 0),
    "too_late": ("holds that expired before their confirmation", "holds", 0),
    "over_limit": ("rejections for the customer limit", "orders", 0),
    **{f"{role}_peak_mb": (f"peak memory, {role}", "MB", 0) for role in ROLE_ORDER},
    "generator_cpu_percent": ("generator CPU", "% of a core", 0),
}


@dataclass(frozen=True, slots=True)
class Result:
    """The results of a rush. A figure is None if the event that it measures, such as selling out,
    never happened."""

    size: Size
    figures: dict[str, float | None]
    checks: list[Finding]
    answers: list[tuple[float, int, float, float]]  # time, buyers so far, p50 and p99 in ms
    stock: list[tuple[float, int, int]]  # time, free tickets, held tickets

    def rows(self) -> list[list[str]]:
        """The label, value and unit of each figure."""
        return [
            [label, "-" if (value := self.figures[name]) is None else f"{value:.{places}f}", unit]
            for name, (label, unit, places) in FIGURES.items()
        ]

    def to_json(self) -> dict[str, Any]:
        """The result as JSON."""
        return asdict(self)


def other_items(size: Size) -> str:
    """Return the contents of an items file with the shop's souvenirs, but not its tickets."""
    return "".join(
        f"init,sku-{n},100,25,topic{n % TOPICS},Souvenir number {n}\n" for n in range(size.items)
    )


def run(size: Size, progress: Progress) -> Result:
    """Run and check a rush. Raises LocalError if it cannot be measured."""
    require_open_files(size.connections + size.browsers + 2 * size.dashboards)
    progress(
        f"Rush: starting a store for {size.buyers:,} buyers, {size.connections:,} connections"
        f" and {size.tickets:,} tickets"
    )
    items = other_items(size)
    public = (("PRIVATE", "false"),)  # browsers read items without a token
    try:
        with (
            LocalCluster.fresh(
                DEFAULT_COUNTS, items=items, edition="shop", faults=False, settings=public
            ) as shop,
            Client(shop.frontends(), token=shop.operator_token(), direct=True) as client,
        ):
            seats = {"capacity" if size.types > 1 else "stock": size.tickets}
            client.create_items(
                [{"item": TICKET, "price": 4_500, "limit_per_customer": LIMIT} | seats]
            )
            for name in size.offered if size.types > 1 else ():
                client.create_item(name, price=4_500, stock=size.tickets, uses={TICKET: 1})
            wait_for_failback(shop)
            return _measure(shop, client, size, progress)
    except (DeadlinePassedError, FaultInjectionError, NoAnswerError, StoreError) as error:
        raise LocalError(f"the rush could not be measured: {error}") from error


def _measure(shop: LocalCluster, client: Client, size: Size, progress: Progress) -> Result:
    crowd = Crowd(
        size,
        token_to_send(shop.folder.sell_token_file),
        {
            "search": [f"/v1/items?q=souvenir+topic{n}&limit=20" for n in range(TOPICS)],
            "read": [f"/v1/items/sku-{n}" for n in range(size.items)],
        },
    )
    peaks: dict[str, float | None] = {f"{role}_peak_mb": None for role in ROLE_ORDER}
    sale, used_s = Sale(shop, crowd, progress), time.process_time()
    sale.run(partial(crowd.run, frontends_of(shop)), lambda: _raise_peaks(shop, peaks, "catalog"))
    cpu_percent = 100 * (time.process_time() - used_s) / crowd.now()
    figures = _figures(crowd, sale.kill) | {"generator_cpu_percent": cpu_percent}
    stored = sale.finish(client)
    _raise_peaks(shop, peaks)
    figures |= peaks
    checks = check(size.tickets, crowd.purchases, stored)
    progress(f"  checking {len(crowd.seen_stock):,} stock figures against the feed")
    checks += [rush_history.check(crowd, ShopFeed().events(client)), check_memory(figures)]
    return Result(size, figures, checks, _answers(crowd), crowd.stock)


def _raise_peaks(shop: LocalCluster, peaks: dict[str, float | None], role: str = "") -> None:
    """Update `peaks` with the peak memory of the running workers, or only of `role` if given."""
    for each in shop.members():
        metrics = read_metrics(each.health) if each.running and role in ("", each.role) else {}
        if peak := metrics.get("emporium_peak_memory_bytes"):
            name = f"{each.role}_peak_mb"
            peaks[name] = max(peaks.get(name) or 0, peak / 1e6)


def _figures(crowd: Crowd, kill: tuple[float, float] | None) -> dict[str, float | None]:
    counts, purchases = crowd.counts, crowd.purchases
    answered = [each for each in crowd.buyers if each.answered_s < math.inf]
    waits = [1000 * (each.answered_s - each.sent_s) for each in answered]
    last_s = max((each.answered_s for each in answered), default=None)
    sold_out = (each for each in answered if each.reason == OUT_OF_STOCK and not each.available)
    holds = Counter(
        (each.checkout == CONFIRM, each.seen_state) for each in purchases if each.number
    )
    return {
        "sold_out_s": min((each.answered_s for each in sold_out), default=None),
        "last_sale_s": crowd.last_sale_s if crowd.confirmed >= crowd.size.tickets else None,
        "all_answered_s": last_s if len(answered) == len(crowd.buyers) else None,
        "answers_per_s": len(answered) / last_s if last_s else None,
        "p50_ms": percentile(waits, 0.5) if waits else None,
        "p99_ms": percentile(waits, 0.99) if waits else None,
        "killed_s": kill[0] if kill else None,
        "downtime_ms": 1000 * _downtime_s(crowd, *kill) if kill else None,
        "write_503s": counts["buyer 503"],
        "read_503s": counts["search 503"] + counts["read 503"] + counts["dashboard 503"],
        "broken": counts["buyer 0"],
        "searches": counts["search 200"],
        "reads": counts["read 200"],
        "dashboard_updates": counts["dashboard 200"],
        "abandoned": sum(count for (pays, _), count in holds.items() if not pays),
        "too_late": holds[True, EXPIRED],
        "over_limit": sum(each.reason == CUSTOMER_LIMIT for each in purchases),
    }


def _downtime_s(crowd: Crowd, killed_s: float, dead_s: float) -> float:
    """The write downtime caused by the leader kill, in seconds.

    It is measured up to the first response to a write that was sent after `dead_s`, when the old
    leader was certainly dead. An earlier write may still have been served by that leader.
    """
    resumed_s = next((at for sent, at in crowd.writes if sent > dead_s), crowd.now())
    return longest_gap((at for _, at in crowd.writes), killed_s, resumed_s)


def _answers(crowd: Crowd) -> list[tuple[float, int, float, float]]:
    """A row of `Result.answers` for each interval in which buyers received responses."""
    waits = defaultdict(list)
    for each in crowd.buyers:
        if each.answered_s < math.inf:
            waits[math.ceil(each.answered_s / INTERVAL_S)].append(each.answered_s - each.sent_s)
    rows, total = [], 0
    for interval, found in sorted(waits.items()):
        total += len(found)
        p50_ms, p99_ms = (round(1000 * percentile(found, share), 1) for share in (0.5, 0.99))
        rows.append((interval * INTERVAL_S, total, p50_ms, p99_ms))
    return rows
