"""Applies `ownership.decide` to a running store: claims its archive, or stops its sales."""

from functools import lru_cache, partial
from typing import Final

from msgspec.structs import replace

from emporium.admin.archive import claims
from emporium.admin.archive.claims import Claim
from emporium.admin.archive.gap import gaps_of
from emporium.admin.archive.layout import History, is_of_group
from emporium.admin.archive.ownership import (
    Action,
    Archive,
    Store,
    Verdict,
    decide,
    given_up_by,
    proofs_of,
)
from emporium.admin.archive.source import Source
from emporium.admin.archive.survey import Watch, survey
from emporium.admin.archive.target_check import check_target
from emporium.admin.backup.object_store import Objects, StorageError
from emporium.core.contracts.messages.archive import ReadRows, RowPage
from emporium.core.contracts.messages.missing_orders import OWNER, PROCEDURE
from emporium.core.ledger.sales import decode_row
from emporium.core.replication import wire
from emporium.core.replication.snapshots.proofs import ABANDONED, Proofs, RowProof
from emporium.local.errors import LocalError

_MAX_ATTEMPTS: Final = 3  # a claim is read back, and another archiver's may come first


class NotOwner(LocalError):
    """The store may neither sell nor archive. The message can be published, but not the hint."""


class Claimant:
    """Holds a store's claim. `watch` may have begun before the store started."""

    def __init__(self, source: Source, objects: Objects, place: str, watch: Watch) -> None:
        self._source, self._objects, self._place, self._watch = source, objects, place, watch
        self._owned: Archive | None = None  # as of the last decision, if that was to sell
        self._gaps = lru_cache(1)(partial(gaps_of, objects, holds=self._holds))

    def look(self) -> tuple[Archive, bool]:
        """The archive's state, and whether it is quiet. Raises LocalError."""
        try:
            archive = survey(self._objects)
        except LocalError:
            self._watch.reset()
            raise
        return archive, self._watch.is_quiet(archive)

    def history(self, page: RowPage, *, anew: bool) -> History:
        """The history to which the store appends. Unless `anew` is set, an earlier decision holds
        until a later claim appears. Raises NotOwner, and other kinds of LocalError."""
        archive, self._owned = self._owned, None
        if (
            anew
            or not (archive and archive.claim and is_of_group(archive.claim.history, page.group))
            or self._objects.get(claims.key_of(archive.number + 1)) is not None
        ):
            archive = self._settle(page)
        self._owned = archive
        # `page` was read before the claims, so none of its fences is about a later claim.
        for proof in Proofs(page.proofs).outstanding():
            if proof.source == OWNER:
                self._send(replace(proof, state=ABANDONED))
        return History(self._objects, archive.claim.history if archive.claim else "")

    def release(self) -> None:
        """Record that the store has stopped, so that a successor need not wait. Raises
        StorageError."""
        archive, self._owned = self._owned, None
        if archive and archive.claim and claims.read_latest(self._objects)[0] == archive.number:
            claims.succeed(self._objects, archive.number, archive.claim, stopped=True)

    def _settle(self, page: RowPage) -> Archive:
        """Decide, and claim the archive if necessary. The decision is repeated after a claim,
        because the former owner may have appended rows just before it."""
        store = Store(self._holds, page.group, self._place, page.proofs)
        for _ in range(_MAX_ATTEMPTS):
            archive, is_quiet = self.look()
            verdict = decide(store, archive, is_quiet=is_quiet)
            if verdict.action is not Action.SELL:
                raise self._stop(verdict, store, archive)
            claim, latest = self._next_claim(archive, store, page), archive.claim
            is_open = latest and not latest.stopped and latest.history == claim.history
            if verdict.is_owner and is_open and claim.given_up.items() <= archive.given_up.items():
                return archive
            check_target(self._objects)
            claims.succeed(self._objects, archive.number, claim)
        raise StorageError(self._objects.url, "its claims keep changing")

    def _next_claim(self, archive: Archive, store: Store, page: RowPage) -> Claim:
        """The store continues its group's newest branch, unless it lacks rows of that branch."""
        latest, lacking = archive.claim, given_up_by(archive, store)
        own = (History(self._objects, n) for n in archive.histories if is_of_group(n, page.group))
        newest = max(own, key=lambda each: each.branch, default=None)
        branch = newest.branch + (newest.name in lacking) if newest else 1
        rows = self._source(ReadRows(page.length - 1, page.length)).rows if page.length else ()
        end = next((each for each in map(decode_row, rows) if each.stamp), None)
        return Claim(
            History.of(self._objects, page.group, branch).name,
            self._place,
            latest.history if latest else "",
            page.now,
            end.number if end else 0,
            end.chain if end else "",
            lacking,
        )

    def _stop(self, verdict: Verdict, store: Store, archive: Archive) -> NotOwner:
        """Send the catalog the proofs, which it may have lost since the last time. A store that
        already has a fence, as every new group does, needs no other while it waits."""
        if verdict.missing or all(p.source != OWNER for p in Proofs(store.proofs).outstanding()):
            for proof in proofs_of(verdict, store.group, archive):
                self._send(proof)
        if not verdict.missing:
            return NotOwner(verdict.reason, "waiting until it has stopped")
        gaps = self._gaps(verdict.missing).items()
        names = [f"{row.history} ({gap.extent})" if gap else row.history for row, gap in gaps]
        items = [line for _, gap in gaps if gap for line in gap.items]
        problem = f"{verdict.reason} of history {', '.join(names)}"
        return NotOwner(problem, "; ".join([*items, PROCEDURE]))

    def _holds(self, row: int, chain: str) -> bool:
        return self._source(ReadRows(row)).previous == chain

    def _send(self, proof: RowProof) -> None:
        self._source(ReadRows(proof=wire.encode(proof)))
