"""Answers the evaluation questions of the bookstore designs from the measured latencies."""

from collections import defaultdict
from collections.abc import Iterator
from typing import Final

from emporium.core.ops.terminal import plural
from emporium.lab.bench.course.cost_by_tier import (
    AFTER,
    BEFORE,
    BUY,
    CLIENT,
    FRONTEND,
    INVALIDATION,
    LOOK_UP,
    OFF,
    OPERATIONS,
    PURCHASE,
    SEARCH,
    SERVER,
    Cell,
    CopyLifetime,
    Evaluation,
)
from emporium.lab.bench.course.repeats import Repeated
from emporium.lab.report.comparisons import (
    Answers,
    compare,
    differences,
    listed,
    ms,
    trend,
    versus,
    without_gaps,
)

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


def _with(count: int) -> str:
    return f"with {plural(count, 'client')}"


def _by_clients(
    found: Evaluation, operation: str, mode: str = OFF, tier: str = CLIENT
) -> dict[str, Repeated]:
    counts = sorted(found.clients)
    return {_with(count): found.cell(operation, mode, count).latency(tier) for count in counts}


def _compared(subject: str, own: dict[str, Repeated], other: dict[str, Repeated]) -> str:
    return differences(subject, {place: (own[place], other[place]) for place in own})


def on_response_times(found: Evaluation) -> Answers:
    """The questions about end-to-end latency."""
    by_clients = [
        trend(
            f"{_NOUNS[operation].capitalize()} latency ({MODE_NAMES[mode]})",
            _by_clients(found, operation, mode),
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
        for operation, noun in _NOUNS.items():
            yield _compared(
                f"Compared with no cache, a {noun} with the {MODE_NAMES[mode]}",
                _by_clients(found, operation, mode),
                _by_clients(found, operation),
            )


def on_tiers(found: Evaluation) -> Answers:
    """The questions about the breakdown by tier."""
    lookup = _by_clients(found, LOOK_UP)
    operations = [
        _compared(f"Compared with a lookup, a {_NOUNS[each]}", _by_clients(found, each), lookup)
        for each in (SEARCH, BUY)
    ]
    update = "Compared with a query by item, the catalog call that checks and updates the stock"
    calls = (_by_clients(found, each, tier=CATALOG) for each in (BUY, LOOK_UP))
    growth = [
        trend(f"A {noun}'s {tier} call", _by_clients(found, operation, tier=tier))
        for operation, noun in _NOUNS.items()
        for tier in (ORDER, CATALOG)
    ]
    return without_gaps(
        {
            "Without a cache, where does the time go?": [_where(found, each) for each in _NOUNS],
            "How do the operations compare?": [*operations, _compared(update, *calls)],
            "Do the calls behind the frontend slow down with the clients?": growth,
        }
    )


def _where(found: Evaluation, operation: str) -> str:
    parts = {count: shares(found.cell(operation, OFF, count)) for count in sorted(found.clients)}
    counts = defaultdict[str, list[int]](list)
    for count, each in parts.items():
        counts[_largest(each)].append(count)
    verdicts = [f"{listed([*map(_with, each)])}, {verdict}" for verdict, each in counts.items()]
    if len(counts) == 1:
        verdicts = [f"at every setting, {next(iter(counts))}"]
    count = min(parts)
    times = ", ".join(f"{tier} {ms(share)}" for tier, share in parts[count].items())
    return f"In a {_NOUNS[operation]} {'; '.join(verdicts)}. The shares {_with(count)}: {times}."


def _largest(parts: dict[str, Repeated]) -> str:
    largest = max(parts, key=lambda tier: parts[tier].mean)
    is_clear = all(compare(parts[largest], parts[tier]) for tier in parts if tier != largest)
    return f"the largest share is {largest}" if is_clear else NO_LARGEST


def on_invalidation(found: Evaluation) -> Answers:
    """The questions about the cost of cache consistency."""
    plain = found.lifetime(OFF)
    overhead, miss = [], []
    for cycle in (each for each in found.lifetimes if each.mode != OFF):
        cache, after = f"With the {MODE_NAMES[cycle.mode]}", cycle.latency(AFTER)
        purchase = versus(cycle.latency(PURCHASE), plain.latency(PURCHASE), "without a cache")
        overhead += [
            _total_overhead(cycle),
            f"{cache}, a purchase, which waits for its invalidation, takes {purchase}.",
        ]
        miss += [
            f"{cache}, the miss takes {versus(after, cycle.latency(BEFORE), 'for a hit')}.",
            f"It takes {versus(after, plain.latency(AFTER), 'without a cache')}.",
        ]
    return without_gaps(
        {
            "What is the overhead of cache consistency?": overhead,
            "What is the latency of a subsequent request that misses the cache?": miss,
        }
    )


def _total_overhead(cycle: CopyLifetime) -> str:
    invalidation, miss = cycle.latency(INVALIDATION), cycle.latency(AFTER)
    if not invalidation:
        return ""
    total = Repeated.of(map(sum, zip(invalidation.values, miss.values, strict=False)))
    return (
        f"An invalidation takes {ms(invalidation)}, and the miss after it {ms(miss)}. The total"
        f" overhead is {ms(total)} for each write to a cached book."
    )
