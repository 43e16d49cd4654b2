"""What a follower does with the messages of a leader: a backup, or a learner (PROTOCOL 1.5, 1.9).

`Core` asks `accepts` first, then follows the leader, then hands the message over."""

from __future__ import annotations

from emporium.replication import events as ev
from emporium.replication import messages as m
from emporium.replication._halting import UNTRUSTED_JOURNAL, CheckMatch, Halt, conflict
from emporium.replication.effects import EntriesMissed
from emporium.replication.log import LogBroken
from emporium.replication.log_writer import LogWriter
from emporium.replication.outbox import Outbox
from emporium.replication.state import PeerState, ReplicaState

TWO_DISKS = 2
"""So many replicas have the replacement of a voter, as a follower knows that has it."""


class Follower:
    """The part of a core that is busy while another replica leads."""

    def __init__(self, replica: ReplicaState, outbox: Outbox, writer: LogWriter) -> None:
        """The own log was compared with no leader's yet."""
        self.replica, self.outbox, self.writer = replica, outbox, writer
        self._verified: int  # the own log is that of the leader of `verified_epoch` up to here
        self._deleted: tuple[int, m.EntriesDeleted] | None = None  # the leader, and what it lacks
        self._before = replica.replayed  # where the log ended at the start, until a leader sends

    def accepts(self, peer: PeerState, message: m.Append | m.EntriesDeleted) -> bool:
        """Whether the sender is a leader to follow. A leader of an older epoch gets the newer one
        in return, and steps down."""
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
        """Whether no newer epoch was seen: a replica never goes back to an older one. A fetched
        state can be of a later epoch than the last vote."""
        return epoch >= self.replica.epoch and epoch >= self.replica.log.base_epoch

    def verify_anew(self, epoch: int) -> None:
        """Another leader: nothing is compared with its log yet."""
        self.replica.verified_epoch, self._verified = epoch, 0

    def on_append(self, peer: PeerState, append: m.Append) -> ev.Happened:
        """Take the entries if the log fits before them, and answer how far it is the leader's."""
        self._compare_at_return(peer, append)
        if append.entries and self._obsolete(append):
            return None  # as if it were lost
        if self._fits(append):
            self.writer.take(append.entries)
            match = append.previous_index + len(append.entries)
            commit = self.replica.commit
            if match < commit and append.epoch == self.replica.log.epoch_at(commit):
                match = commit  # a second leader of this epoch would lack that entry
            self._verified = max(self._verified, match)
            self._observe(append.commit, append.visible_index)
            answer = m.Appended(append.epoch, accepted=True, match=match, round=append.round)
        else:
            hint = self._last_to_try(append.previous_index)
            answer = m.Appended(append.epoch, accepted=False, match=hint, round=append.round)
        self.outbox.send(peer.id, answer)
        return None

    def _obsolete(self, append: m.Append) -> bool:
        """Whether the leader has deleted these entries since, and the state that they have led to
        is on its way. After a pause there are many such messages."""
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
        """The log matching rule: the same epoch at the index before the new entries."""
        log, index = self.replica.log, append.previous_index
        if index < log.base_index:
            covered = append.entries[: log.base_index - index]
            if (covered[-1].epoch if covered else append.previous_epoch) > log.base_epoch:
                raise conflict(f"entry {log.base_index}")
            return True  # up to the base everything is committed, here and there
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
        # A whole epoch of the own log is in the way.
        return max(log.first_of_epoch(previous) - 1, self.replica.commit)

    def on_check_match(self, peer: PeerState, check: CheckMatch) -> None:
        """Raise Halt if this log or the leader's lacks an entry that this replica acknowledged.
        Only a later leader may remove such an entry."""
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

    # --- what is committed ---

    def _observe(self, commit: int, visible_index: int) -> None:
        replica = self.replica
        replica.commit = max(replica.commit, min(commit, self._limit()))
        # Lease holders have dropped what is older, and that stays true.
        replica.visible_index = max(replica.visible_index, visible_index)

    def _limit(self) -> int:
        """Nothing is committed here beyond what was compared with this epoch's log (PROTOCOL
        1.9)."""
        return self._verified

    def observe_index(self, observed: ev.IndexObserved) -> None:
        """A read index also names the commit and the visible index."""
        if observed.epoch == self.replica.verified_epoch:
            self._observe(observed.commit, observed.visible_index)

    def commit_replacement(self) -> None:
        """Commit the replacement of a voter that is on two disks, where two are a majority
        (PROTOCOL 1.13). Other changes of the voters hold before they are committed.

        By the example of replicas 0, 1 and 2: replica 2 has lost its disk, and the leader 0
        replaces the voter "2, old" by "2, new" with entry 9. It sends entry 9 only when that is on
        its own disk. Replica 1 gets it and writes it: now two of three disks have it, so it is
        committed, and 1 knows that without another message. Then 0 dies. If 1 didn't know, neither
        incarnation of 2 would count for it, it would be alone, and there would be no leader
        although two voters are healthy.

        Entry 9 must be of the newest epoch that is known here, and from its leader. Otherwise a
        leader of a later epoch may already have replaced it at other disks (Raft, figure 8)."""
        replica = self.replica
        index = replica.voters.replacing(replica.commit)
        majority = replica.voters.majority
        if not index or index > replica.durable or not replica.voter or majority > TWO_DISKS:
            return
        # The leader of the epoch is another replica: either its log was verified, or the vote on
        # the own disk is for it.
        led = replica.verified_epoch == replica.epoch or replica.voted_for.candidate != replica.id
        if replica.log.epoch_at(index) == replica.epoch and led:
            replica.commit = index

    # --- entries that the leader no longer keeps ---

    def on_deleted(self, peer: PeerState, deleted: m.EntriesDeleted) -> ev.Happened:
        """Fetch the state, unless what is committed here reaches as far."""
        accepted = self.replica.commit >= deleted.index
        match = deleted.index if accepted else self.replica.commit
        answer = m.Appended(deleted.epoch, accepted=accepted, match=match, round=deleted.round)
        self.outbox.send(peer.id, answer)
        self._deleted = None if accepted else (peer.id, deleted)
        return None if accepted else ev.StateMissing(peer.id, None)

    def state_installed(self) -> None:
        """The own state is a newer one: the leader may go on with the entries after it."""
        if self._deleted is not None and self._deleted[1].epoch == self.replica.epoch:
            leader, deleted = self._deleted
            self.on_deleted(self.replica.peers[leader], deleted)
