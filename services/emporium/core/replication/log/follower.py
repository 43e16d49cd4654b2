"""Handles the leader's messages at a follower, voter or learner (PROTOCOL 1.5, 1.9, 1.19).

`Core` first calls `accepts`, then becomes the sender's follower, and then passes the message on.
"""

from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.effects import EntriesMissed
from emporium.core.replication.log.halting import (
    CONFLICTING_HISTORY,
    UNTRUSTED_JOURNAL,
    CheckMatch,
    Halt,
    conflict,
)
from emporium.core.replication.log.held_appends import HeldAppends
from emporium.core.replication.log.log import LogBroken
from emporium.core.replication.log.log_writer import LogWriter
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.state import PeerState, ReplicaState

TWO_DISKS = 2
"""The number of disks that are known to have a REPLACE entry once a follower has stored it: the
follower's and the leader's. That entry makes a replica a voter again after it has lost its disk
(see `commit_replacement`)."""


class Follower:
    """Appends the leader's entries to the local log, and advances the commit index."""

    def __init__(self, replica: ReplicaState, outbox: Outbox, writer: LogWriter) -> None:
        self.replica, self.outbox, self.writer = replica, outbox, writer
        self._verified: int  # the log matches the leader of `verified_epoch` up to this index
        self._deleted: tuple[int, m.EntriesDeleted] | None = None  # (leader id, its message)
        self._before = replica.replayed  # the last index at startup; 0 after the first append
        self._held = HeldAppends(replica)

    def accepts(self, peer: PeerState, message: m.Append | m.EntriesDeleted) -> bool:
        """Whether the sender is a current leader. A leader of an older epoch is sent `StaleEpoch`,
        which makes it step down."""
        replica, epoch = self.replica, message.epoch
        if not self._current(epoch):
            kind = type(message).__name__
            self.outbox.report("stale_epoch_refused", f"{kind} of {peer.id}, epoch {epoch}")
            self.outbox.send(peer.id, m.StaleEpoch(replica.epoch))
            return False
        if epoch > replica.epoch:
            self.writer.vote(epoch, peer.id)
        return True

    def _current(self, epoch: int) -> bool:
        """Whether `epoch` is not stale. The epoch of the last compacted entry is checked too,
        because a fetched snapshot can be from a later epoch than the last vote."""
        return epoch >= self.replica.epoch and epoch >= self.replica.log.base_epoch

    def verify_anew(self, epoch: int) -> None:
        """Forget how far the local log matches the leader's, because `epoch` has a new leader."""
        self.replica.verified_epoch, self._verified = epoch, 0
        self._held.waiting.clear()

    def on_append(self, peer: PeerState, append: m.Append) -> ev.Happened:
        """Store the entries, or hold them while too many committed entries are unapplied. The
        leader's round is echoed at once in either case."""
        self._compare_at_return(peer, append)
        if self._held.hold(peer, append):
            self._observe(append.commit, append.visible_index)
            echo = m.Appended(append.epoch, accepted=True, match=self._verified, round=append.round)
            self.outbox.send(peer.id, echo)
        else:
            self._store(peer, append)
        return None

    def store_held(self) -> None:
        """Store the held appends for which applying has made room. Raises Halt."""
        held = self._held
        if not held.waiting:
            return
        if not self._current(self.replica.verified_epoch):
            held.waiting.clear()  # after a vote in a newer epoch, no older entry may be accepted
        try:
            for peer, append in held.release():
                self._store(peer, append)
        except LogBroken as error:
            raise Halt(CONFLICTING_HISTORY, str(error)) from error

    def _store(self, peer: PeerState, append: m.Append) -> None:
        """Append the entries if the preceding entry matches, and respond with the match index."""
        if append.entries and self._obsolete(append):
            return  # treat the message as lost
        if self._fits(append):
            self.writer.take(append.entries)
            match = append.previous_index + len(append.entries)
            commit = self.replica.commit
            if match < commit and append.epoch == self.replica.log.epoch_at(commit):
                # Report the local commit index. The entry at that index is from the sender's epoch,
                # so the sender must have written it. If the sender lacks the entry, this response
                # reveals that the epoch has had two leaders.
                match = commit
            self._verified = max(self._verified, match)
            self._observe(append.commit, append.visible_index)
            answer = m.Appended(append.epoch, accepted=True, match=match, round=append.round)
        else:
            hint = self._last_to_try(append.previous_index)
            answer = m.Appended(append.epoch, accepted=False, match=hint, round=append.round)
        self.outbox.send(peer.id, answer)

    def _obsolete(self, append: m.Append) -> bool:
        """Whether the leader has since compacted these entries, and a state transfer that covers
        them is under way. Many such messages are queued after a process pause."""
        if self._deleted is None or not self.replica.gets_state:
            return False
        deleted = self._deleted[1]
        return deleted.epoch == append.epoch and append.entries[-1].index <= deleted.index

    def _compare_at_return(self, peer: PeerState, append: m.Append) -> None:
        """Report once which entries this replica missed while it was away."""
        first, last = self._before + 1, max(append.previous_index, append.commit)
        if self._before > 1 and first <= last:
            detail = f"replica {peer.id} has {first} to {last}"
            self.outbox.effects.events.append(
                EntriesMissed("entries_missed", detail, leader=peer.id, first=first, last=last)
            )
        self._before = 0

    def _fits(self, append: m.Append) -> bool:
        """Whether the local log has the entry that precedes the new entries (Raft's consistency
        check). Raises Halt or LogBroken if the logs differ where they must agree."""
        log, index = self.replica.log, append.previous_index
        if index < log.base_index:
            covered = append.entries[: log.base_index - index]
            if (covered[-1].epoch if covered else append.previous_epoch) > log.base_epoch:
                raise conflict(f"entry {log.base_index}")
            return True  # entries up to the base are committed, so both logs share them
        if index > log.last_index or log.epoch_at(index) != append.previous_epoch:
            if index <= self.replica.commit:
                raise conflict(f"entry {index}")
            return False
        if log.chain_at(index) != append.previous_chain:
            raise LogBroken(f"the logs differ at or before entry {index} of the same epoch")
        return True

    def _last_to_try(self, previous: int) -> int:
        """The last index at which the logs may agree, after they differed at `previous`."""
        log = self.replica.log
        if previous > log.last_index:
            return log.last_index
        # Skip back over the whole conflicting epoch of the local log.
        return max(log.first_of_epoch(previous) - 1, self.replica.commit)

    def on_check_match(self, peer: PeerState, check: CheckMatch) -> None:
        """Raise Halt if the local log or the leader's log lacks an entry that this replica has
        acknowledged. Only the leader of a later epoch may truncate such an entry, so its absence
        means that a disk was rolled back."""
        log, index = self.replica.log, check.index
        if check.incarnation != self.replica.incarnation or not self._current(check.epoch):
            return
        if index > check.last_index:
            raise conflict(f"entry {index}")
        if index > log.last_index or (
            index > self.replica.commit and check.chain not in ("", log.chain_at(index))
        ):
            raise Halt(
                UNTRUSTED_JOURNAL,
                f"it is an older copy, without entry {index} that it had acknowledged to replica"
                f" {peer.id}",
            )

    # --- the commit index ---

    def _observe(self, commit: int, visible_index: int) -> None:
        replica = self.replica
        replica.commit = max(replica.commit, min(commit, self._limit()))
        # Entries up to the visible index may be shown to clients, because no cache can still serve
        # older data. That stays true, so the index never decreases.
        replica.visible_index = max(replica.visible_index, visible_index)

    def _limit(self) -> int:
        """The cap on the commit index: the last entry known to match the leader (PROTOCOL 1.9)."""
        return self._verified

    def observe_index(self, observed: ev.IndexObserved) -> None:
        """Adopt the commit index and the visible index from a `ReadIndex` response."""
        if observed.epoch == self.replica.verified_epoch:
            self._observe(observed.commit, observed.visible_index)

    def commit_replacement(self) -> None:
        """Commit a stored REPLACE entry if two disks are a majority (PROTOCOL 1.13).

        Other membership changes do not need this, because they take effect before they commit.

        For example, replica 2 of the voters 0, 1 and 2 has lost its disk. In entry 9, leader 0
        replaces "2, old" with "2, new". It sends the entry only after persisting it. Once replica 1
        has written the entry, two of three disks have it, so 1 knows without another message that
        it is committed. Then 0 dies. Without that knowledge, 1 would count the vote of neither
        "2, old" nor "2, new", and there would be no leader although two voters are healthy.

        Entry 9 must be of this replica's current epoch, and come from that epoch's leader.
        Otherwise a later leader may already have overwritten it on other disks (Raft, figure 8).
        """
        replica = self.replica
        index = replica.voters.replacing(replica.commit)
        majority = replica.voters.majority
        if not index or index > replica.durable or not replica.voter or majority > TWO_DISKS:
            return
        # A replica that has followed or voted for another one cannot have led this epoch, so the
        # entry came from another replica's disk.
        led = replica.verified_epoch == replica.epoch or replica.voted_for.candidate != replica.id
        if replica.log.epoch_at(index) == replica.epoch and led:
            replica.commit = index

    # --- entries that the leader no longer keeps ---

    def on_deleted(self, peer: PeerState, deleted: m.EntriesDeleted) -> ev.Happened:
        """Fetch the state, unless the local commit index already covers the compacted entries."""
        accepted = self.replica.commit >= deleted.index
        match = deleted.index if accepted else self.replica.commit
        answer = m.Appended(deleted.epoch, accepted=accepted, match=match, round=deleted.round)
        self.outbox.send(peer.id, answer)
        self._deleted = None if accepted else (peer.id, deleted)
        return None if accepted else ev.StateMissing(peer.id, None)

    def state_installed(self) -> None:
        """Tell the leader that a snapshot was installed, so that it resumes sending entries."""
        if self._deleted is not None and self._deleted[1].epoch == self.replica.epoch:
            leader, deleted = self._deleted
            self.on_deleted(self.replica.peers[leader], deleted)
