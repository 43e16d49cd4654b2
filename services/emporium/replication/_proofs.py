"""Proofs that a group has committed a row, which its replicas store and share (PROTOCOL 1.18).

A proof names a row and its hash, so every replica can check it against its own rows. The service
discards the proofs that its rows satisfy, and a healthy group therefore has none.

Proofs are kept outside the log, so that they work at every feature level. They need no consensus,
because the states of a proof are ordered, and a merge keeps the later state.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Annotated, Final

from msgspec import Meta

from emporium.replication.wire import Int64, Record

PROOFS_VERSION: Final = 12
"""The first message version that knows these records. They can be sent at any feature level."""
UNCHECKED: Final = 0
"""A replica that lacks the row may only be lagging."""
MISSING: Final = 1
"""The leader lacked the row after a linearizable read."""
ABANDONED: Final = 2
"""An operator has chosen to continue without the row."""
MAX_PROOFS: Final = 64


class RowProof(Record, frozen=True):
    """The group whose id begins with `group` has committed `row` with the hash `chain`. `witness`
    identifies the journal or the archived history that says so. `source` is the name of the replica
    or history from which an operator can recover the row."""

    min_version = PROOFS_VERSION

    group: str
    witness: str
    source: Annotated[str, Meta(pattern=r"\A[0-9a-z][0-9a-z-]*\Z")]  # it appears in commands
    row: Annotated[int, Meta(ge=1, le=2**53)]
    chain: str
    state: Int64 = UNCHECKED


class KnownProofs(Record, frozen=True):
    """All proofs of a replica, for its peers and for its disk."""

    min_version = PROOFS_VERSION

    proofs: tuple[RowProof, ...]


class Proofs:
    """The most advanced proof of each witness."""

    def __init__(self, known: Iterable[RowProof] = ()) -> None:
        self.known = tuple(known)

    def merge(self, proofs: Iterable[RowProof]) -> None:
        """Add proofs. The result does not depend on the order or the number of merges."""
        ranked = sorted((*self.known, *proofs), key=_rank)
        latest = {each.witness: each for each in ranked}
        self.known = tuple(sorted(latest.values(), key=_rank)[:MAX_PROOFS])

    def discard(self, is_obsolete: Callable[[RowProof], bool]) -> None:
        self.known = tuple([each for each in self.known if not is_obsolete(each)])

    def is_abandoned(self, proof: RowProof) -> bool:
        """Whether an operator has given up this witness, or the same row of another witness."""
        return any(
            each.witness == proof.witness or each.chain == proof.chain
            for each in self.known
            if each.state == ABANDONED
        )

    def outstanding(self) -> list[RowProof]:
        """The proofs that no operator has given up."""
        return [each for each in self.known if not self.is_abandoned(each)]


class HasProofs:
    """A context in which a service can read and change its replica's proofs."""

    proofs: Proofs


def _rank(proof: RowProof) -> tuple[int, int, str, str]:
    return proof.state, proof.row, proof.witness, proof.source
