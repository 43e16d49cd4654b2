"""Membership changes: the leader adds, removes and replaces voters (PROTOCOL 1.5, 1.6).

A leader makes one change at a time, and only after its no-op is committed. Two at once would be
unsafe. For example, 0, 1 and 2 are the voters, and leader 0 appends both "add 3" and "add 4".
Replicas 0, 3 and 4 are a majority of five, and commit. Replicas 1 and 2 have received neither
entry, so they are a majority of three, and elect a leader that commits a different entry at the
same index. With one change, the majorities have 3 of 4 and 2 of 3 voters, and always overlap.

A leader can remove itself. It stops counting toward majorities when it appends the entry, commits
the entry with the other voters, and then transfers its leadership (`transfer`). Meanwhile it makes
no other change, because `Follower.commit_replacement` assumes that the leader is a voter.

An operator's change waits until a majority of the new voter set has proved to be alive. After the
request, the leader puts a new number (a confirmation round) in its append messages, and those
voters must echo it. For example, replica 1 dies, and 100 ms later an operator asks to remove
replica 2. The leader still believes that 1 is alive. Without the wait, it would append the change,
and the new set {0, 1} could neither commit nor undo it.
"""

import math
from dataclasses import dataclass

from emporium.core.replication import effects as fx
from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.log.log_writer import LogWriter
from emporium.core.replication.log.tracker import Progress, Tracker
from emporium.core.replication.membership.voters import addition, majority, removal, replacement
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.reads.rounds import Rounds
from emporium.core.replication.state import ReplicaState


@dataclass(frozen=True, slots=True)
class _Unconfirmed:
    """An operator's change that waits for confirmation round `round`, with deadline `until`
    (ms)."""

    correlation_id: object
    change: m.ChangeVoters
    round: int
    until: float


class Membership:
    """Validates changes of the voter set, and is the only component that proposes them."""

    def __init__(
        self,
        replica: ReplicaState,
        outbox: Outbox,
        writer: LogWriter,
        tracker: Tracker,
        rounds: Rounds,
    ) -> None:
        self.replica, self.outbox, self.writer = replica, outbox, writer
        self.tracker, self.rounds = tracker, rounds
        self._unconfirmed: _Unconfirmed | None = None

    def _leads(self) -> bool:
        """Whether this replica is a leader that accepts commands and is itself still a voter."""
        replica = self.replica
        return replica.accepting and replica.voter

    def _changing(self) -> bool:
        """Whether the log has a membership change that is not committed yet."""
        return self.replica.voters.changing(self.replica.commit)

    # --- voters that lost their disk ---

    def tick(self) -> ev.Happened:
        """Decide an operator's pending change, and restore the vote of a replica that lost its
        journal. Such a replica returns as a learner with a new incarnation (a random identity),
        which replaces the old incarnation in the voter set once it has caught up."""
        if self._unconfirmed is not None:
            self._confirm(self._unconfirmed)
        voters = self.replica.voters
        for peer, progress in self.tracker:
            voter = voters.incarnation(peer)
            if not voter or voter == progress.incarnation:
                continue
            if self._leads() and not self._changing() and self._may_join(progress):
                self.writer.append(m.REPLACE, replacement(peer, voter, progress.incarnation))
                self.outbox.report("replace_proposed", f"replica {peer}: {progress.incarnation}")
                return None
        return None

    def idle_until(self) -> float:
        """When `tick` next has work: now if a change is requested, uncommitted or needed, and
        otherwise never."""
        replica = self.replica
        replaceable = any(
            replica.voters.incarnation(peer.id) not in ("", peer.incarnation)
            for peer in replica.peers.values()
        )
        return replica.now if self._unconfirmed or replaceable or self._changing() else math.inf

    def _may_join(self, progress: Progress) -> bool:
        """Whether a learner may become a voter (PROTOCOL 1.6).

        It must lag the leader by at most one batch of entries, and have every entry that was
        committed when the leader first saw it. A majority must also have confirmed the leader since
        then.
        """
        replica = self.replica
        near = progress.match + replica.settings.batch_entries >= replica.log.last_index
        caught_up = near and progress.match >= progress.joined_at
        confirmed = self.rounds.confirmed >= progress.joined_round
        return bool(progress.incarnation) and caught_up and confirmed

    # --- an operator's changes ---

    def on_request(self, request: fx.Request) -> ev.Happened:
        """Start the confirmation round for an operator's change, or reject the change."""
        change, replica = request.payload, self.replica
        assert isinstance(change, m.ChangeVoters)  # noqa: S101 - the node passes on nothing else
        if self._unconfirmed is not None:
            self._reply(request.correlation_id, self._busy())
        elif refusal := self._refusal(change):
            self._reply(request.correlation_id, refusal)
        elif bool(replica.voters.incarnation(change.replica)) == change.voter:
            self._reply(request.correlation_id, m.VotersChanging(0, replica.voters.ids))
        else:
            until = min(replica.now + replica.timeout, request.deadline)
            asked = (request.correlation_id, change)
            self._unconfirmed = _Unconfirmed(*asked, self.rounds.want(), until)
        return None

    def end(self) -> None:
        """Reject an operator's change that still awaits confirmation, when the leadership ends."""
        if self._unconfirmed is not None:
            refusal = self._kept(m.NOT_LEADING, "this replica no longer leads its group")
            self._reply(self._unconfirmed.correlation_id, refusal)
            self._unconfirmed = None

    def _confirm(self, waiting: _Unconfirmed) -> None:
        replica = self.replica
        after = sorted({*replica.voters.ids} ^ {waiting.change.replica})
        responded = [one for one in after if self._has_echoed(one, waiting.round)]
        answer: object = self._refusal(waiting.change)
        if answer is None and len(responded) >= majority(len(after)):
            answer = m.VotersChanging(self._append(waiting.change), replica.voters.ids)
        elif answer is None and replica.now >= waiting.until:
            answer = self._kept(m.NO_MAJORITY, f"of the voters {after} only {responded} responded")
        if answer is not None:
            self._unconfirmed = None
            self._reply(waiting.correlation_id, answer)

    def _has_echoed(self, number: int, sent_round: int) -> bool:
        if number == self.replica.id:
            return True
        return self._is_alive(number) and self.tracker.progress(number).round >= sent_round

    def _reply(self, correlation_id: object, answer: object) -> None:
        self.outbox.effects.replies.append(fx.Reply(correlation_id, answer))

    def _busy(self) -> m.ChangeRefused:
        return self._kept(m.CHANGING, "another change of the voters is under way")

    def _append(self, change: m.ChangeVoters) -> int:
        """Append the ADD or REMOVE entry for `change`, and return its index."""
        name = self.replica.voters.incarnation(change.replica)
        if change.voter:
            name = self.tracker.progress(change.replica).incarnation
            self.outbox.report("add_proposed", f"replica {change.replica}: {name}")
            return self.writer.append(m.ADD, addition(change.replica, name)).index
        self.outbox.report("remove_proposed", f"replica {change.replica}: {name}")
        return self.writer.append(m.REMOVE, removal(change.replica, name)).index

    def _refusal(self, change: m.ChangeVoters) -> m.ChangeRefused | None:
        replica, number = self.replica, change.replica
        if not self._leads():
            return self._kept(m.NOT_LEADING, "this replica doesn't lead its group")
        if self._changing():
            return self._busy()
        if bool(replica.voters.incarnation(number)) == change.voter:
            return None
        if change.voter and not self._is_ready(number):
            return self._kept(m.NOT_READY, f"replica {number} isn't a learner that has caught up")
        after = {*replica.voters.ids} ^ {number}
        alive = [one for one in after if self._is_alive(one)]
        if len(alive) < majority(len(after)):
            detail = f"of the voters {sorted(after)} only {sorted(alive)} would be alive"
            return self._kept(m.NO_MAJORITY, detail)
        return None

    def _is_ready(self, number: int) -> bool:
        peer = self.replica.peers.get(number)
        known = peer is not None and self.replica.alive(peer)
        return known and self._may_join(self.tracker.progress(number))

    def _is_alive(self, number: int) -> bool:
        """Whether a current or proposed voter is alive, and has not lost its journal since it
        became a voter."""
        replica = self.replica
        if number == replica.id:
            return True
        peer = replica.peers.get(number)
        if peer is None or not replica.alive(peer):
            return False
        return replica.voters.incarnation(number) in ("", peer.incarnation)

    def _kept(self, reason: str, detail: str) -> m.ChangeRefused:
        """Build the response that rejects a change."""
        return m.ChangeRefused(reason, detail, self.replica.leader_to_ask)
