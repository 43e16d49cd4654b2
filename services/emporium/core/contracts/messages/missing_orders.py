"""The records of a store that has stopped selling because orders are missing (PROTOCOL 1.18).

A proof (`RowProof`) shows that a ledger row was once committed. Its *source* is the replica or
archived history that still has the row.
"""

from collections.abc import Iterable
from typing import Final

from emporium.core.contracts.messages.failures import Unavailable
from emporium.core.contracts.roles import GROUPS
from emporium.core.replication.snapshots.proofs import RowProof
from emporium.core.replication.wire import Record

ORDERS_MISSING: Final = Unavailable(
    "the store accepts no writes, because committed orders or changes are missing"
)
"""The response to every write while orders are missing. Other processes recognize it by its text,
which must therefore never change."""
ARCHIVE: Final = "archive"
OWNER: Final = "archive-owner"
"""The source of a proof that names no row. It stops a store that has not claimed its archive."""
PROCEDURE: Final = 'see "Missing orders" in docs/operating/recovery.md'


class ResumeSales(Record, frozen=True):
    """Asks the catalog's leader to sell without the missing rows. Response: `AbandonedSources`."""

    dry_run: bool


class AbandonedSources(Record, frozen=True):
    """The replicas and archived histories that have the missing rows."""

    sources: tuple[str, ...]


def is_archive(source: str) -> bool:
    """Whether the source of a proof is the archive. Earlier releases named its history."""
    return bool(source) and not source.startswith(GROUPS)


def best_source(proofs: Iterable[RowProof]) -> str:
    """The source with the most rows, or an empty string. A replica wins a tie, because it also has
    the idempotency keys of rejected orders, which the archive lacks."""
    ranked = sorted(proofs, key=lambda each: (-each.row, is_archive(each.source), each.source))
    return ranked[0].source if ranked else ""


def source_text(source: str) -> str:
    """The source of a proof, as a phrase for messages."""
    return "its archive" if is_archive(source) else source
