"""The records of a store that has stopped selling because orders are missing (PROTOCOL 1.18)."""

from __future__ import annotations

from typing import Final

from emporium.contracts.failures import Unavailable
from emporium.contracts.roles import GROUPS
from emporium.replication._proofs import PROOFS_VERSION
from emporium.replication.wire import Record

ORDERS_MISSING: Final = Unavailable(
    "the store accepts no writes, because committed orders or changes are missing"
)
"""The response to every write. It is no record of its own, so that earlier releases can read it."""
PROCEDURE: Final = "see docs/operating/missing-orders.md"


class ResumeSales(Record, frozen=True):
    """Asks the catalog's leader to sell without the missing rows. Answer: `AbandonedSources`."""

    min_version = PROOFS_VERSION

    dry_run: bool


class AbandonedSources(Record, frozen=True):
    """The replicas and archived histories that have the missing rows."""

    sources: tuple[str, ...]


def is_history(source: str) -> bool:
    """Whether the source of a proof is a history in the archive."""
    return bool(source) and not source.startswith(GROUPS)


def source_text(source: str) -> str:
    """The source of a proof, for a sentence."""
    return f"history {source} of the archive" if is_history(source) else source
