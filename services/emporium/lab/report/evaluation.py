"""The text of docs/EVALUATION.md, from measured records. Pure.

Milliseconds of one machine don't carry over to another. So below the summary every time is a
multiple of the response time of a bare Flask and gunicorn endpoint on the same machine in the same
run.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from emporium.lab.bench.cost_by_tier import (
    BUY,
    FRONTEND,
    LOOK_UP,
    MODES,
    OFF,
    OPERATIONS,
    SERVER,
    Cell,
    Evaluation,
)
from emporium.lab.bench.measuring import filled, markdown_table
from emporium.ops.terminal import plural

RESPONSE_PLOT, TIERS_PLOT, COPIES_PLOT = "response.svg", "tiers.svg", "copies.svg"
CLIENT, FRONT, CACHE, ORDER, CATALOG = "client", "frontend", "cache", "order", "catalog"
PATHS = {"search": (CATALOG, CACHE), LOOK_UP: (CATALOG, CACHE), BUY: (ORDER, CATALOG)}
"""The tiers behind the frontend, by operation."""
MODE_NAMES = {
    OFF: "no cache",
    SERVER: "cache process (`server`)",
    FRONTEND: "copies in the frontend (`frontend`)",
}
TIER_NAMES = {
    CLIENT: "seen by the client",
    FRONT: "in the frontend",
    CACHE: "cache, seen by the frontend",
    ORDER: "order, seen by the frontend",
}


def times(value: float) -> str:
    """A multiple as it is printed."""
    return f"{value:.2f}"


def document(
    found: Evaluation, images: str, bench: Mapping[str, Any] | None, sections: Sequence[str] = ()
) -> str:
    """The whole document. `images` is the path of the plots from the document; `bench` is the JSON
    of `emporium bench`, or None; `sections` are the texts of `emporium sweep`."""
    lines = [
        *_head(found),
        *(_summary(bench) if bench else []),
        *_response(found, images),
        *_tiers(found, images),
        *_copies(found, images),
        *(_bench(bench) if bench else []),
        *sections,
    ]
    return "\n".join([*lines, GOLDEN, LIMITS])


def _head(found: Evaluation) -> list[str]:
    shape = found.machine
    return [
        "# Evaluation",
        "",
        filled(f"""Measured on a machine of {shape["cores"]} cores ({shape["system"]},
            {shape["python"]}), with all roles and the load generator on it."""),
        "",
    ]


def _summary(bench: Mapping[str, Any]) -> list[str]:
    """What a reader wants to know first, in milliseconds and purchases a second."""
    faults = [
        [each["fault"], *(f"{each['gap_s'][part] * 1000:,.0f} ms" for part in ("median", "high"))]
        for each in bench.get("failover", [])
    ]
    loads = [
        [
            str(each["clients"]),
            f"{each['goodput']:,.0f}",
            *(f"{each[part]:,.0f} ms" for part in ("median_ms", "p99_ms")),
        ]
        for each in bench.get("overload", [])
    ]
    tables = (
        (["A primary fails: nobody can buy for", "median", "longest"], faults),
        (["Clients", "purchases a second", "median", "99 %"], loads),
    )
    return [line for head, rows in tables if rows for line in (*markdown_table(head, rows), "")]


def _unit(found: Evaluation) -> str:
    clients = ",".join(str(count) for count in found.clients)
    return filled(f"""**The unit.** A time without a unit is a multiple of what a bare Flask and
        gunicorn endpoint takes for one answer with {plural(min(found.clients), "client")}, measured
        in the same run: 1.00 is that answer. `emporium evaluate --clients {clients} --requests
        {found.requests}` prints the milliseconds. Means of {found.requests} requests, taken in
        turns (A B A B), so that a slow moment of the machine affects all.""")


def _heads(found: Evaluation, first: str) -> list[str]:
    return [first, *(plural(count, "client") for count in found.clients)]


def _row(found: Evaluation, name: str, values_ms: Sequence[float | None]) -> list[str]:
    unit = found.unit_ms
    return [name, *("-" if value is None else times(value / unit) for value in values_ms)]


# --- 1. response times ---


def _response(found: Evaluation, images: str) -> list[str]:
    lines = [
        "## Response times, with and without a cache",
        "",
        filled("""The first question of the course designs: how long do search, lookup and buy
            take, and how much does caching help?"""),
        "",
        _unit(found),
        "",
        f"![Response times]({images}/{RESPONSE_PLOT})",
        "",
    ]
    for operation in OPERATIONS:
        rows = [
            _row(
                found,
                MODE_NAMES[mode],
                [found.cell(operation, mode, count).client_ms for count in found.clients],
            )
            for mode in MODES
        ]
        if operation == LOOK_UP:
            bare = [found.bare_ms[count] for count in found.clients]
            rows.append(_row(found, "bare endpoint", bare))
        title = f"{operation.capitalize()}, seen by the client"
        lines += [*markdown_table(_heads(found, title), rows), ""]
    return [*lines, *_how_much(found), ""]


def _how_much(found: Evaluation) -> list[str]:
    parts = []
    for count in (min(found.clients), max(found.clients)):
        plain, own, server = (
            found.cell(LOOK_UP, mode, count).client_ms for mode in (OFF, FRONTEND, SERVER)
        )
        parts.append(
            f"with {plural(count, 'client')} a lookup takes {times(own / plain)} of the uncached"
            f" time from the frontend's own copy and {times(server / plain)} from the cache process"
        )
    most = max(found.clients)
    buys = found.cell(BUY, SERVER, most).client_ms / found.cell(BUY, OFF, most).client_ms
    return [
        filled(f"""Caching: {"; ".join(parts)}. A buy is not cached: with
            {plural(most, "client")} it takes {times(buys)} of its time without a cache,
            invalidations included. All these reads are linearizable, the cached ones too."""),
    ]


# --- 2. tiers ---


def _tiers(found: Evaluation, images: str) -> list[str]:
    lines = [
        "## Where the time goes",
        "",
        filled("""The second question of 001: the same answers by tier, from the `Server-Timing`
            header. Each tier contains those behind it. The catalog is seen by its caller: by the
            frontend in a search or lookup, by the order primary in a buy. The bookstore's
            `/buy` goes to the order replicas in turn, and a backup forwards it: that hop is part of
            order, and such an answer has no time for the catalog. 001 has two figures of the
            catalog for a buy, `query_by_item` and `update`. Here there is one: a single entry of
            the catalog's log decides stock, price and number, so order asks once."""),
        "",
        f"![Time by tier]({images}/{TIERS_PLOT})",
        "",
    ]
    for operation in OPERATIONS:
        for mode in MODES:
            cells = [found.cell(operation, mode, count) for count in found.clients]
            rows = [
                _row(found, _tier_name(tier, operation), values)
                for tier, values in tier_rows(operation, cells)
            ]
            title = f"{operation.capitalize()}, {MODE_NAMES[mode]}"
            lines += [*markdown_table(_heads(found, title), rows), ""]
    return lines


def _tier_name(tier: str, operation: str) -> str:
    caller = "order" if operation == BUY else "the frontend"
    return TIER_NAMES.get(tier, f"catalog, seen by {caller}")


def tier_rows(operation: str, cells: Sequence[Cell]) -> list[tuple[str, list[float | None]]]:
    """The times in ms of each tier that any of the cells has, from the outermost to the
    innermost."""
    rows: list[tuple[str, list[float | None]]] = [(CLIENT, [cell.client_ms for cell in cells])]
    for tier in (FRONT, *PATHS[operation]):
        values = [cell.tiers_ms.get(tier) for cell in cells]
        if any(value is not None for value in values):
            rows.append((tier, values))
    return rows


def shares(cell: Cell) -> dict[str, float]:
    """The own time of each tier in ms, without the tiers behind it."""
    front = cell.tiers_ms.get(FRONT, 0.0)
    alone = {"HTTP": max(0.0, cell.client_ms - front)}
    if cell.operation == BUY:
        order, catalog = cell.tiers_ms.get(ORDER, 0.0), cell.tiers_ms.get(CATALOG, 0.0)
        behind = {ORDER: max(0.0, order - catalog), CATALOG: catalog}
    else:
        behind = {tier: cell.tiers_ms.get(tier, 0.0) for tier in (CACHE, CATALOG)}
    alone[FRONT] = max(0.0, front - sum(behind.values()))
    return {**alone, **{tier: value for tier, value in behind.items() if value > 0}}


# --- 3. copies ---


def _copies(found: Evaluation, images: str) -> list[str]:
    rows = []
    for lifetime in found.lifetimes:
        values = [lifetime.before_ms, lifetime.buy_ms, lifetime.after_ms]
        shown = _row(found, MODE_NAMES[lifetime.mode], values)
        rows.append([*shown, f"{lifetime.before_copies:.0%}", f"{lifetime.after_copies:.0%}"])
    head = [
        "One client",
        "lookup before",
        "buy",
        "lookup after",
        "copies before",
        "copies after",
    ]
    plain, server = found.lifetime(OFF), found.lifetime(SERVER)
    unit = found.unit_ms
    return [
        "## What an invalidation costs, and the miss after it",
        "",
        filled("""The second question of 000. One client looks a book up (a copy can answer), buys
            it (the copy is invalidated before the answer), and looks it up again (a miss, which
            fills the copy again). Medians; the last columns say how many of the lookups a copy
            answered."""),
        "",
        f"![The lifetime of a copy]({images}/{COPIES_PLOT})",
        "",
        *markdown_table(head, rows),
        "",
        filled(f"""With the cache process, a buy takes
            {_signed((server.buy_ms - plain.buy_ms) / unit)} compared with no cache: the
            invalidation, which a buyer waits for, and noise. The lookup after it takes
            {_signed((server.after_ms - server.before_ms) / unit)} compared with a hit, and
            {_signed((server.after_ms - plain.after_ms) / unit)} compared with a store without a
            cache: the question to the cache and the fill."""),
        "",
    ]


def _signed(value: float) -> str:
    return f"{value:+.2f}"


# --- 4. the bench ---


def _bench(bench: Mapping[str, Any]) -> list[str]:
    rates = [
        [
            f"{each['comparison']}: {each['system']}",
            str(each["clients"]),
            each["base"],
            _range(each["ratio"]),
            each["aim"] or "-",
        ]
        for each in bench.get("rates", [])
    ]
    faults = [
        [
            each["fault"],
            str(len(each["injections"])),
            f"{each['heartbeats']:.1f}",
            f"{each['heartbeats'] * each['gap_s']['high'] / each['gap_s']['median']:.1f}",
            "; ".join(each["aims"]),
        ]
        for each in bench.get("failover", [])
    ]
    lines = ["## Ratios and fail-over", ""]
    if rates:
        head = ["Answers per second", "at a time", "compared with", "ratio (range)", "aim"]
        lines += [
            "From `emporium bench`: medians over rounds in turns.",
            "",
            *markdown_table(head, rates),
            "",
        ]
    if faults:
        head = ["Without a successful buy", "times", "median", "max", "aims"]
        lines += [
            filled("""The gap between two successful buys of any of four clients when a primary (the
                catalog's and order's in turn) is hit, in heartbeats."""),
            "",
            *markdown_table(head, faults),
            "",
        ]
    return lines


def _range(ratio: Mapping[str, float]) -> str:
    return f"{times(ratio['median'])} ({times(ratio['low'])}-{times(ratio['high'])})"


# --- 5. facts that aren't measured ---

GOLDEN = """\
## Where the first seed's logs differ from ours

Scenarios 1 to 8 compare the activity logs with golden ones, which follow the seed's format and the
rules of this store. The seed's own logs are those in its section *Test Output*. The differences:

| Test | the seed's log | ours |
| --- | --- | --- |
| 3 | 2 stock checks (`query_by_item,1`) for four buys; its text says 3 | 4, one for each buy |
| 4 | 5 stock checks (`query_by_item,2`) for four buys; its text says 4 | 4, one for each buy |
| 3, 4 | `update` at each of two replicas | at every replica, three by default |
| 4 | Client4 is refused | one of the four is; compared without the client's number |
| 1-4 | each line at one named replica | reads, stock checks and `bought` over all replicas |
| 1-8 | trailing blanks, a leading one | none |
| 5 | order replica 0 is called crashed; only catalog 0 was | order has all its replicas |
| 5, 7 | `shutdown` by a route | a kill -9, which logs nothing |
| 6 | `query_by_item,2`, although its client asks for book 4 | `query_by_item,4` at every replica |
| 6, 8 | `resync,0` | only where the leader doesn't know how far the replica was |
| 6, 8 | the state is copied | the returned replica logs the three updates that it missed |

After a crash a request may be tried again. Then the catalog checks the stock once more; updates and
orders are logged once all the same.

The tests of 001 run one process of each role without a cache, and its logs `catalog_log` and
`order_log`, as `emporium up --like 001`. Its test 3 shows three stock checks for four buys, where
ours has four.
"""

LIMITS = """\
## What these figures are not

- The load generator runs on the same cores as the store: more clients measure the machine as much
  as the store. Figures within a column are fair, because every side pays the same.
- Loopback has next to no latency. Between machines each tier adds its round trip, and a buy the one
  to a majority of the catalog; a hit in the frontend adds none.
- 001's tables were taken between a laptop and EC2, and most of their time is the way there. They
  can't be compared with these number by number.
- Not measured here: several machines, disks that sync slowly, more clients than the tables show.
"""
