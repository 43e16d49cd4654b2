"""Answers the evaluation questions of the bookstore designs from the measured latencies."""

from collections.abc import Iterator
from typing import Final

from emporium.core.ops.terminal import plural
from emporium.lab.bench.course.cost_by_tier import (
    AFTER,
    BEFORE,
    BUY,
    CLIENT,
    FRONTEND,
    LOOK_UP,
    OFF,
    OPERATIONS,
    PURCHASE,
    SEARCH,
    SERVER,
    Cell,
    Evaluation,
)
from emporium.lab.bench.course.repeats import Repeated
from emporium.lab.report.comparisons import Answers, ms, trend, versus, without_gaps

HTTP, FRONT, CACHE, ORDER, CATALOG = "HTTP", "frontend", "cache", "order", "catalog"
MODE_NAMES: Final = {OFF: "no cache", SERVER: "cache server", FRONTEND: "frontend cache"}
_NOUNS: Final = {SEARCH: "search", LOOK_UP: "lookup", BUY: "purchase"}
NO_LARGEST: Final = "no tier's share is the largest beyond the spread"


def shares(cell: Cell) -> dict[str, Repeated]:
    """The time spent in each tier in ms, excluding the tiers that it calls. `HTTP` is the time
    between the client and the frontend's handler."""
    runs = [
        _own_times(cell.operation, dict(zip(cell.runs_ms, values, strict=True)))
        for values in zip(*cell.runs_ms.values(), strict=True)
    ]
    found = {tier: Repeated.of(run[tier] for run in runs) for tier in runs[0]}
    return {tier: share for tier, share in found.items() if share.mean > 0}


def _own_times(operation: str, run_ms: dict[str, float]) -> dict[str, float]:
    front, cache, order, catalog = (
        run_ms.get(each, 0.0) for each in (FRONT, CACHE, ORDER, CATALOG)
    )
    if operation == BUY:
        behind = {ORDER: max(0.0, order - catalog), CATALOG: catalog}
    else:
        behind = {CACHE: cache, CATALOG: catalog}
    own = max(0.0, front - sum(behind.values()))
    return {HTTP: max(0.0, run_ms[CLIENT] - front), FRONT: own, **behind}


def on_response_times(found: Evaluation) -> Answers:
    """The questions about end-to-end latency."""
    by_clients = [
        trend(
            f"{_NOUNS[operation].capitalize()} latency ({MODE_NAMES[mode]})",
            {
                f"with {plural(count, 'client')}": found.cell(operation, mode, count).latency()
                for count in sorted(found.clients)
            },
        )
        for operation in OPERATIONS
        for mode in found.modes
    ]
    return without_gaps(
        {
            "What is the average response time, and does it grow with the clients?": by_clients,
            "How much does caching help?": list(_caching(found)),
        }
    )


def _caching(found: Evaluation) -> Iterator[str]:
    for mode in (mode for mode in found.modes if mode != OFF):
        for count in sorted({min(found.clients), max(found.clients)}):
            for operation, noun in _NOUNS.items():
                own, plain = (found.cell(operation, each, count).latency() for each in (mode, OFF))
                yield (
                    f"With the {MODE_NAMES[mode]} and {plural(count, 'client')}, a {noun} takes"
                    f" {versus(own, plain, 'without a cache')}."
                )


def on_tiers(found: Evaluation) -> Answers:
    """The questions about the breakdown by tier."""
    count = min(found.clients)
    cells = {operation: found.cell(operation, OFF, count) for operation in OPERATIONS}
    lookup = cells[LOOK_UP]
    setting = f"With {plural(count, 'client')} and no cache"
    operations = [
        f"A {_NOUNS[each]} takes {versus(cells[each].latency(), lookup.latency(), 'for a lookup')}."
        for each in (SEARCH, BUY)
    ]
    update, query = cells[BUY].latency(CATALOG), lookup.latency(CATALOG)
    if update and query:
        operations.append(
            "A purchase's catalog call, which checks and updates the stock, takes"
            f" {versus(update, query, 'for a query by item')}."
        )
    return {
        f"{setting}, where does the time go?": [_largest_share(each) for each in cells.values()],
        f"{setting}, how do the operations compare?": operations,
    }


def _largest_share(cell: Cell) -> str:
    parts = shares(cell)
    largest = max(parts, key=lambda tier: parts[tier].mean)
    is_clear = all(parts[largest].compare(parts[tier]) for tier in parts if tier != largest)
    verdict = f"the largest share is {largest}" if is_clear else NO_LARGEST
    listed = ", ".join(f"{tier} {ms(share)}" for tier, share in parts.items())
    return f"In a {_NOUNS[cell.operation]}, {verdict}: {listed}."


def on_invalidation(found: Evaluation) -> Answers:
    """The questions about the cost of cache consistency."""
    plain = found.lifetime(OFF)
    overhead, miss = [], []
    for cycle in (each for each in found.lifetimes if each.mode != OFF):
        cache, after = f"With the {MODE_NAMES[cycle.mode]}", cycle.latency(AFTER)
        purchase = versus(cycle.latency(PURCHASE), plain.latency(PURCHASE), "without a cache")
        overhead.append(f"{cache}, a purchase and its invalidation take {purchase}.")
        miss += [
            f"{cache}, the miss takes {versus(after, cycle.latency(BEFORE), 'for a hit')}.",
            f"It takes {versus(after, plain.latency(AFTER), 'without a cache')}.",
        ]
    return {
        "What is the overhead of cache consistency?": overhead,
        "What is the latency of a subsequent request that misses the cache?": miss,
    }
