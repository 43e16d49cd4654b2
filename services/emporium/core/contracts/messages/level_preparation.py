"""The records with which a catalog replica prepares for a feature level (PROTOCOL 6.11).

Some levels recount all existing orders when they are enabled. Replicas count the ledger page by
page beforehand, so that applying `SetLevel` does not have to read all of it at once.
"""

from typing import Final

from emporium.core.contracts.rules.attribute_kinds import EXTENDED_LEVEL
from emporium.core.contracts.rules.attributes import EARLIER_SALES_LEVEL, OCCUPANCY_LEVEL
from emporium.core.replication.wire import Int64, Record

COMPLETE: Final = 100  # percent
UNFINISHED: Final = "; retry"
"""Ends the error of a finalization that the next attempt continues. Released commands match it."""


class PrepareCount(Record, frozen=True):
    """Asks any catalog replica to count a page of rows in advance. Response: `CountProgress`."""


class CountProgress(Record, frozen=True):
    """The share of the ledger that is counted. It is COMPLETE only if no row remains."""

    percent: Int64


def counting_levels(former: int, level: int) -> list[int]:
    """The feature levels above `former`, up to `level`, that recount the existing orders. There are
    none if `former` is below the level that added the item attribute `uses`, because no order can
    then have taken units of another item."""
    return [
        n for n in (EARLIER_SALES_LEVEL, OCCUPANCY_LEVEL) if EXTENDED_LEVEL <= former < n <= level
    ]
