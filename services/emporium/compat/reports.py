"""Report helpers and constants of earlier releases. Current reports use `_lab.report.writer`."""

from __future__ import annotations

import json
import textwrap
from collections.abc import Mapping, Sequence

from emporium._lab.report.results import Report
from emporium._lab.report.scenarios import LONGEST_CELL
from emporium._lab.report.writer import markdown_row as cell_row

__all__ = [
    "GOLDEN",
    "LIMITS",
    "LONGEST_CELL",
    "cell_row",
    "filled",
    "markdown_table",
    "report_json",
    "within",
]

WIDTH = 100


def report_json(report: Report) -> str:
    """The contents of a report's JSON file."""
    return json.dumps(report.to_plain(), indent=2, ensure_ascii=False) + "\n"


def within(tiers: Mapping[str, float], order: Sequence[str]) -> dict[str, float]:
    """Return the entries of `tiers` (timings by tier) that `order` names, in that sequence."""
    return {tier: tiers[tier] for tier in order if tier in tiers}


def filled(text: str) -> str:
    """A paragraph wrapped at `WIDTH` columns."""
    return textwrap.fill(
        " ".join(text.split()), WIDTH, break_long_words=False, break_on_hyphens=False
    )


def markdown_table(head: Sequence[str], rows: Sequence[Sequence[str]]) -> list[str]:
    """Return the lines of a Markdown table, with all columns but the first aligned right."""
    rule = ["---", *("---:" for _ in head[1:])]
    return [cell_row(cells) for cells in (head, rule, *rows)]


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
