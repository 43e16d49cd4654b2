"""Decides whether a store may sell beside an archive (PROTOCOL 1.20). It does no I/O.

    sell  =  has every archived row that nobody gave up
             and (has the latest claim  or  the former owner has stopped)

A store without data restores the owner's history if that history has all those rows. An archive
without a readable claim belongs to each store that has a history in it, until one claims it.

The catalog enforces the verdict through proofs (PROTOCOL 1.18). An operator gives up a row by
abandoning its proof, but only the store's own claim lifts a *fence*, whose source is OWNER.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum
from operator import attrgetter
from typing import Final, NamedTuple

from emporium.admin.archive.claims import Claim
from emporium.admin.archive.layout import Header, is_of_group
from emporium.core.contracts.messages.missing_orders import ARCHIVE, OWNER, is_archive
from emporium.core.replication.snapshots.proofs import ABANDONED, Proofs, RowProof
from emporium.core.storage.backup import Backup

EVERY_ROW: Final = 2**53  # the highest row number that the leader accepts in a query

Action = Enum("Action", ["SELL", "RESTORE", "WAIT", "STOP"])
Holds = Callable[[int, str], bool]
"""Whether a ledger has the row with this number and hash."""


@dataclass(frozen=True)
class Row:
    """A row that a history has, or should have. `tip` is its header, if it ends the history."""

    history: str
    number: int
    chain: str = ""
    tip: Header | None = field(default=None, compare=False)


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
    def given_up(self) -> Mapping[str, int]:
        """See `Claim.given_up`."""
        return self.claim.given_up if self.claim else {}


@dataclass(frozen=True)
class Store:
    """A store with data. `group` is the id of its catalog group, or empty before that has formed.
    `proofs` are those that its catalog keeps."""

    holds: Holds
    group: str = ""
    place: str = ""
    proofs: Sequence[RowProof] = ()


class Verdict(NamedTuple):
    """The result of `decide`. `reason` names no target or item, so that it can be published."""

    action: Action
    is_owner: bool
    reason: str = ""
    history: str = ""  # the one to restore
    missing: tuple[Row, ...] = ()


def decide(store: Store | None, archive: Archive, *, is_quiet: bool) -> Verdict:
    """Decide for a store, or for None if it has no data. `is_quiet` says that the archive has not
    changed for so long that no store is writing to it. After SELL, a store that is not the owner
    must claim the archive before it sells."""
    claim, is_owner = archive.claim, store is not None and _owns(store, archive)
    may_run = not claim.stopped if claim else bool(archive.tips)
    if may_run and not (is_owner or is_quiet):
        return Verdict(Action.WAIT, is_owner, "the store that owns it may still be running")
    rows = tuple(_required(archive, is_owner=is_owner))
    if store and (missing := tuple(row for row in rows if _lacks(store, archive, row))):
        return Verdict(Action.STOP, is_owner, "the store lacks changes", missing=missing)
    if store or not rows:
        return Verdict(Action.SELL, is_owner)
    # An owner that was lost before its first upload has left its predecessor's history current.
    for name in (claim.history, claim.predecessor) if claim else reversed(list(archive.tips)):
        is_usable = name in archive.tips and name not in archive.given_up
        if is_usable and all(archive.holds(name, row) for row in rows):
            return Verdict(Action.RESTORE, is_owner, history=name)
    return Verdict(Action.STOP, is_owner, "no history is known to have every change")


def _owns(store: Store, archive: Archive) -> bool:
    if (claim := archive.claim) is None:
        return any(is_of_group(name, store.group) for name in archive.histories)
    is_elsewhere = claim.place and store.place and claim.place != store.place
    return is_of_group(claim.history, store.group) and not is_elsewhere


def _required(archive: Archive, *, is_owner: bool) -> Iterator[Row]:
    """The last row of each history that has changes, unless the latest claim gave it up. Only the
    owner knows the rows that are missing from the end of its history, so for any other store they
    get a hash that no ledger has."""
    claim, tips = archive.claim, archive.tips
    for name, tip in tips.items():
        if tip.stamp and tip.last > archive.given_up.get(name, 0):
            yield Row(name, tip.last, tip.chain, tip)
    if claim and claim.row > (tips[claim.history].last if claim.history in tips else 0):
        yield Row(claim.history, claim.row, claim.chain)
    for name in () if is_owner else [claim.history] if claim else archive.histories:
        found = tips.get(name)
        # Release 0.3.0 wrote no markers, so a doubt about its end proves nothing.
        is_cut = name in archive.doubts and (found is None or found.complete is not None)
        if is_cut or (found and found.is_partial):
            yield Row(name, max(found.last, found.origin.rows, 1) if found else 1, f"end-of-{name}")


def _lacks(store: Store, archive: Archive, row: Row) -> bool:
    """Whether the store lacks a row that no operator has given up."""
    for each in (each for each in store.proofs if each.state == ABANDONED):
        is_omitted = each == _consent(each.witness, each.row) and row.number <= each.row
        if each.chain == row.chain or (is_omitted and row.history.startswith(each.witness)):
            return False
    # Releases without claims let a restored group sell only if an operator had chosen its state.
    old = archive.tips.get(row.history)
    if old and not archive.claim and not is_of_group(row.history, store.group):
        origins = (tip.origin for n, tip in archive.tips.items() if is_of_group(n, store.group))
        if any(o.inherited and (old.stamp < o.time or old.last < o.reset_row) for o in origins):
            return False
    return not store.holds(row.number, row.chain)


def given_up_by(archive: Archive, store: Store) -> dict[str, int]:
    """What the next claim gives up: the last row of each history that the claimant lacks. If the
    end of a history is in doubt, that is every row which a repair may bring back."""
    ends = [Row(name, tip.last, tip.chain) for name, tip in archive.tips.items()]
    if (claim := archive.claim) and claim.row:
        ends.insert(0, Row(claim.history, claim.row, claim.chain))
    lacking = {end.history: end.number for end in ends if not store.holds(end.number, end.chain)}
    for name in archive.doubts:
        if name in lacking or not is_of_group(name, store.group):
            lacking[name] = EVERY_ROW
    return {name: max(row, archive.given_up.get(name, 0)) for name, row in lacking.items()}


def proofs_of(verdict: Verdict, group: str, archive: Archive) -> list[RowProof]:
    """The proofs with which a catalog enforces a verdict of WAIT or STOP."""
    claim = f"claim-{archive.number}@{archive.claim.time if archive.claim else 0}"
    rows = [
        RowProof(group, f"{claim}-{r.chain}", ARCHIVE, r.number, r.chain) for r in verdict.missing
    ]
    return rows if verdict.is_owner else [RowProof(group, claim, OWNER, 1, claim), *rows]


def proofs_at_start(store: Store, archive: Archive) -> tuple[RowProof, ...]:
    """The proofs with which a replica of a formed group starts. It cannot tell whether its store
    has a row, because it may merely lag, so it gets a proof of every required row. These replace
    what it knew of any archive, except a consent that the next claim has yet to record."""
    kept = [each for each in store.proofs if not (each.group and is_archive(each.source))]
    unknown = replace(store, holds=lambda _row, _chain: False, proofs=kept)
    verdict = decide(unknown, archive, is_quiet=False)
    fresh = [] if verdict.action is Action.SELL else proofs_of(verdict, store.group, archive)
    # Releases without claims named the same row by another witness.
    name = attrgetter("witness" if archive.claim else "chain")
    counted = {name(each) for each in fresh if each.source != OWNER}
    proofs = Proofs(
        [*kept, *(p for p in store.proofs if p.state == ABANDONED and name(p) in counted)]
    )
    proofs.merge(fresh)
    return proofs.known


def first_proofs(backup: Backup | None) -> tuple[RowProof, ...]:
    """The proofs with which a new group starts: a fence, and what `giving_up` has recorded."""
    words = (each.partition(":") for each in (backup.group.split()[1:] if backup else ()))
    proofs = Proofs([RowProof("", "unclaimed", OWNER, 1, "unclaimed")])
    proofs.merge(_consent(history, int(row)) for history, _, row in words)
    return proofs.known


def giving_up(backup: Backup, rows: Iterable[Row]) -> Backup:
    """Record in a catalog's backup that an operator gives up each history whose name starts with
    that of a row, unless it grows beyond that row. The record follows the backup's source, so that
    every way of placing the backup carries it."""
    words = (f"{row.history}:{row.number}" for row in rows)
    return replace(backup, group=" ".join([backup.group, *words]))


def _consent(history: str, row: int) -> RowProof:
    return RowProof("", history, ARCHIVE, row, history, ABANDONED)
