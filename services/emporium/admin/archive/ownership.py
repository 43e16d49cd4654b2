"""Decides whether a store may sell beside an archive (PROTOCOL 1.20). It does no I/O.

    sell  =  has every archived row that nobody gave up
             and (has the latest claim  or  the former owner has stopped)

A store without data restores the owner's history if that history has all those rows. An archive
without a readable claim belongs to each store that has a history in it, until one claims it.

The catalog enforces the verdict through proofs (PROTOCOL 1.18), which also record an operator's
consent:

| Proof                        | Source  | Group | Once it is abandoned                         |
|------------------------------|---------|-------|----------------------------------------------|
| an archived row              | ARCHIVE | yes   | the owner gives that history up              |
| a fence: another's claim     | OWNER   | yes   | the store claims, and gives up what it lacks |
| the gate: no claim yet       | OWNER   | none  | a new group sells                            |
| a row that a restore omitted | ARCHIVE | none  | (always) a new group gives that history up   |
"""

import hashlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto
from typing import Final, NamedTuple

from emporium.admin.archive.claims import Claim
from emporium.admin.archive.layout import Header, is_of_group
from emporium.core.contracts.messages.missing_orders import ARCHIVE, OWNER
from emporium.core.replication.snapshots.proofs import ABANDONED, Proofs, RowProof
from emporium.core.storage.backup import Backup

GATE: Final = RowProof("", "unclaimed", OWNER, 1, "unclaimed")
EVERY_ROW: Final = 2**53
_UNKNOWN: Final = "unknown"  # the hash of a row that may be lost; no ledger has it

Holds = Callable[[int, str], bool]
"""Whether a ledger has the row with this number and hash."""


class Action(Enum):
    """What a store does next."""

    SELL = auto()
    RESTORE = auto()
    WAIT = auto()
    STOP = auto()


class Row(NamedTuple):
    """A row that a history has, or should have. `since` tells histories of one name apart."""

    history: str
    since: int
    number: int
    chain: str


@dataclass(frozen=True)
class Archive:
    """What a decision needs to know of an archive. `tips` has the newest header of each history,
    oldest history first. `doubts` says why a history's newest objects may be lost, or why it has no
    header. `holds` tells whether a history has a row."""

    url: str
    number: int  # of the latest claim
    claim: Claim | None
    tips: Mapping[str, Header]
    doubts: Mapping[str, str]
    holds: Callable[[str, Row], bool]

    @property
    def histories(self) -> list[str]:
        """The names of all histories, including one that is only claimed."""
        claimed = [self.claim.history] if self.claim else []
        return list(dict.fromkeys([*self.tips, *self.doubts, *claimed]))

    @property
    def witness(self) -> str:
        """The start of the witness of each of its fences."""
        return f"claim-{hashlib.sha256(self.url.encode()).hexdigest()[:16]}"

    def fence(self, group: str) -> RowProof:
        """The proof that stops a group which lacks the latest claim."""
        witness = f"{self.witness}-{self.number}@{self.claim.time if self.claim else 0}"
        return RowProof(group, witness, OWNER, 1, witness)


@dataclass(frozen=True)
class Store:
    """A store with data. `group` is the id of its catalog group, or empty before that has formed.
    `proofs` are those that its catalog keeps."""

    group: str
    place: str
    holds: Holds
    proofs: Sequence[RowProof] = ()


@dataclass(frozen=True)
class Verdict:
    """The result of `decide`. `reason` names no target or item, so that it can be published."""

    action: Action
    reason: str = ""
    history: str = ""  # the one to restore
    missing: tuple[Row, ...] = ()
    is_owner: bool = False


def decide(store: Store | None, archive: Archive, *, is_quiet: bool) -> Verdict:
    """Decide for a store, or for None if it has no data. `is_quiet` says that the archive has not
    changed for so long that no store is writing to it. After SELL, a store that is not the owner
    must claim the archive before it sells."""
    is_owner = store is not None and _owns(store, archive)
    if store and Proofs(store.proofs).is_abandoned(archive.fence(store.group)):
        return Verdict(Action.SELL, is_owner=is_owner)
    rows = tuple(required_rows(archive, is_owner=is_owner))
    if store and (missing := _missing(store, archive, rows, is_owner=is_owner)):
        return Verdict(Action.STOP, "the store lacks changes", "", missing, is_owner)
    may_run = not archive.claim.stopped if archive.claim else bool(archive.tips)
    if may_run and not (is_owner or is_quiet):
        return Verdict(Action.WAIT, "the store that owns the archive may still be running")
    if store or not rows:
        return Verdict(Action.SELL, is_owner=is_owner)
    for name in [archive.claim.history] if archive.claim else reversed(list(archive.tips)):
        if name in archive.tips and all(archive.holds(name, row) for row in rows):
            return Verdict(Action.RESTORE, history=name)
    return Verdict(Action.STOP, "no history is known to have every change", missing=rows)


def required_rows(archive: Archive, *, is_owner: bool = False) -> Iterator[Row]:
    """The last row of each history that has changes, unless the latest claim gave it up.

    Only the owner knows the rows that are missing from the end of its history, so no other store
    can show that it has them.
    """
    claim, tips = archive.claim, archive.tips
    for name, tip in tips.items():
        if tip.stamp and tip.last > (claim.given_up.get(name, 0) if claim else 0):
            yield Row(name, tip.origin.time, tip.last, tip.chain)
    if claim and claim.row > (tips[claim.history].last if claim.history in tips else 0):
        yield Row(claim.history, claim.time, claim.row, claim.chain)
    for name in () if is_owner else [claim.history] if claim else archive.histories:
        found = tips.get(name)
        # Release 0.3.0 wrote no markers, so a doubt about its end proves nothing.
        is_cut = name in archive.doubts and (found is None or found.complete is not None)
        if is_cut or (found and found.is_partial):
            yield Row(name, 0, max(found.last, found.origin.rows, 1) if found else 1, _UNKNOWN)


def given_up_by(archive: Archive, holds: Holds, group: str) -> dict[str, int]:
    """What the next claim gives up: the last row of each history that the claimant lacks. If the
    end of a history is in doubt, that is every row which a repair may bring back."""
    claim, tips = archive.claim, archive.tips
    lacking = {name: tip.last for name, tip in tips.items() if not holds(tip.last, tip.chain)}
    if claim and claim.row and not holds(claim.row, claim.chain):
        lacking.setdefault(claim.history, claim.row)
    for name in archive.doubts:
        if name in lacking or not is_of_group(name, group):
            lacking[name] = EVERY_ROW
    earlier = claim.given_up if claim else {}
    return {name: max(row, earlier.get(name, 0)) for name, row in lacking.items()}


def proofs_of(verdict: Verdict, store: Store, archive: Archive) -> list[RowProof]:
    """The proofs with which the catalog of a formed group enforces a verdict of WAIT or STOP."""
    proofs = [_proof(store, row) for row in verdict.missing]
    return proofs if verdict.is_owner else [archive.fence(store.group), *proofs]


def proofs_at_start(store: Store, archive: Archive) -> tuple[RowProof, ...]:
    """The proofs with which a replica of a formed group starts. It cannot tell whether its store
    has a row, because it may merely lag, so it gets a proof of every required row.

    The archive's current state replaces earlier fences. It also replaces a consent that no claim
    has recorded, if the history has grown since the operator counted its orders.
    """
    rows = {_proof(store, row).witness: row.number for row in required_rows(archive)}
    kept = [
        each
        for each in store.proofs
        if not (each.group and each.source == OWNER) and each.row >= rows.get(each.witness, 0)
    ]
    proofs = Proofs(kept)
    unknown = replace(store, holds=lambda _row, _chain: False, proofs=kept)
    verdict = decide(unknown, archive, is_quiet=False)
    if verdict.action is not Action.SELL:
        proofs.merge(proofs_of(verdict, store, archive))
    return proofs.known


def first_proofs(backup: Backup | None) -> tuple[RowProof, ...]:
    """The proofs with which a new group starts, from its initial items or from a backup."""
    words = (each.partition(":") for each in (backup.group.split()[1:] if backup else ()))
    proofs = Proofs()
    proofs.merge([GATE, *(_consent(history, int(row)) for history, _, row in words)])
    return proofs.known


def giving_up(backup: Backup, rows: Iterable[tuple[str, int]]) -> Backup:
    """Record in a catalog's backup that an operator has given up these histories, up to these rows.
    The record follows the backup's source, so that every way of placing the backup carries it."""
    return replace(backup, group=" ".join([backup.group, *(f"{name}:{row}" for name, row in rows)]))


def _consent(history: str, row: int) -> RowProof:
    """The proof that lets a new group give up each history whose name starts with `history`, unless
    it has grown beyond `row`."""
    return RowProof("", history, ARCHIVE, row, history, ABANDONED)


def _owns(store: Store, archive: Archive) -> bool:
    if (claim := archive.claim) is None:
        return any(is_of_group(name, store.group) for name in archive.histories)
    is_elsewhere = claim.place and store.place and claim.place != store.place
    return is_of_group(claim.history, store.group) and not is_elsewhere


def _proof(store: Store, row: Row) -> RowProof:
    return RowProof(store.group, f"{row.history}@{row.since}", ARCHIVE, row.number, row.chain)


def _missing(
    store: Store, archive: Archive, rows: Sequence[Row], *, is_owner: bool
) -> tuple[Row, ...]:
    """The `rows` that the store lacks, and that no operator has given up."""
    known = Proofs(store.proofs)
    omitted = [each for each in store.proofs if each == _consent(each.witness, each.row)]
    return tuple(
        row
        for row in rows
        if not any(row.history.startswith(p.witness) and row.number <= p.row for p in omitted)
        if not (is_owner and known.is_abandoned(_proof(store, row)))
        if archive.claim or not _was_replaced(archive, row.history, store.group)
        if not store.holds(row.number, row.chain)
    )


def _was_replaced(archive: Archive, name: str, group: str) -> bool:
    """Whether `group` was restored after the last change of the history `name`. Releases without
    claims let such a group sell only if an operator had chosen that state."""
    old = archive.tips.get(name)
    origins = (tip.origin for each, tip in archive.tips.items() if is_of_group(each, group))
    return (
        old is not None
        and not is_of_group(name, group)
        and any(
            own.inherited and (old.stamp < own.time or old.last < own.reset_row) for own in origins
        )
    )
