"""Proofs that a group has committed a row, which its replicas store and share (PROTOCOL 1.18).

A proof has the number and hash of a ledger row, so every replica can check it against its own rows.
A proof comes from a witness, such as a halted replica or the archive, and may reveal that the group
has lost committed data. The catalog service discards a proof once it finds the row in its own
ledger, so a healthy group has only abandoned proofs, and usually none.

Proofs are kept outside the log, so that they work at every feature level. They need no consensus,
because the states of a proof are ordered (UNCHECKED < MISSING < ABANDONED), and a merge keeps the
higher state.
"""

from collections.abc import Callable, Iterable
from typing import Annotated, Final

from msgspec import Meta

from emporium.core.replication.wire import Int64, Record

UNCHECKED: Final = 0
"""No leader has checked the proof yet. A replica that lacks the row may just be lagging."""
MISSING: Final = 1
"""The row is lost: the leader lacked it even after a linearizable read."""
ABANDONED: Final = 2
"""An operator has chosen to continue without the row."""
MAX_PROOFS: Final = 64


class RowProof(Record, frozen=True):
    """Evidence that a group has committed row number `row` with the hash `chain`.

    `group` is a prefix of the group's id. `witness` identifies the journal or the archived history
    that contains the row. `source` names the replica or archive from which an operator can recover
    the row.
    """

    group: str
    witness: str
    # Restricted to safe characters, because it appears in the commands shown to operators.
    source: Annotated[str, Meta(pattern=r"\A[0-9a-z][0-9a-z-]*\Z")]
    row: Annotated[int, Meta(ge=1, le=2**53)]
    chain: str
    state: Int64 = UNCHECKED


class KnownProofs(Record, frozen=True):
    """The list of a replica's proofs, as it is sent to peers and stored on disk."""

    proofs: tuple[RowProof, ...]


class Proofs:
    """Keeps one proof per witness: the proof with the highest state, and then the highest row."""

    def __init__(self, known: Iterable[RowProof] = ()) -> None:
        self.known = tuple(known)

    def merge(self, proofs: Iterable[RowProof]) -> None:
        """Add proofs. The result does not depend on the order or the number of merges."""
        ranked = sorted((*self.known, *proofs), key=_rank)
        latest = {each.witness: each for each in ranked}
        self.known = tuple(sorted(latest.values(), key=_rank)[:MAX_PROOFS])

    def discard(self, is_obsolete: Callable[[RowProof], bool]) -> None:
        """Forget the known proofs that are obsolete."""
        self.known = tuple([each for each in self.known if not is_obsolete(each)])

    def is_abandoned(self, proof: RowProof) -> bool:
        """Whether an operator has abandoned a proof from the same witness or for the same row."""
        return any(
            each.witness == proof.witness or each.chain == proof.chain
            for each in self.known
            if each.state == ABANDONED
        )

    def outstanding(self) -> list[RowProof]:
        """The proofs that no operator has abandoned."""
        return [each for each in self.known if not self.is_abandoned(each)]


class HasProofs:
    """A base class for service contexts that let the service read and change the replica's
    proofs."""

    proofs: Proofs


def _rank(proof: RowProof) -> tuple[int, int, str, str]:
    return proof.state, proof.row, proof.witness, proof.source
