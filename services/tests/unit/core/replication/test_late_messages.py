"""How a replica handles messages from older and newer epochs, and logs that differ from its own
(PROTOCOL 1.1 to 1.9). Also covers which events need an immediate step."""

import math
from typing import Any

import pytest
from msgspec.structs import replace

from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication.heartbeats import status
from emporium.core.replication.log.log import Log
from emporium.core.replication.membership.voters import addition, removal
from emporium.core.replication.state import ReplicaState
from emporium.core.replication.states import InvariantError, State
from tests.support.in_memory.core_script import Group, Process
from tests.unit.core.replication.test_group_rules import answers, group, leaders

YES = True


def log_after(index: int) -> Log:
    """A log that has forgotten the entries up to an index."""
    log = Log()
    log.reset(index, 1, "chain")
    return log


class Wired:
    """A group of three, led by 0 in epoch 1, to which a test can deliver messages of its own."""

    def __init__(self, *settings: str) -> None:
        self.group: Group = group(*settings)
        self.sent: list[tuple[int, int, object]] = []
        send = self.group._send

        def reported(process: Process, target: int, message: object) -> None:
            self.sent.append((process.replica, target, message))
            send(process, target, message)

        self.group._send = reported  # type: ignore[method-assign]

    def state(self, replica: int) -> ReplicaState:
        """What a running replica knows."""
        core = self.group._processes[replica].core
        assert core is not None
        return core.replica

    def deliver(self, source: int, target: int, message: object) -> list[object]:
        """Deliver a message from `source` to `target`; what `target` answers."""
        envelope = m.Envelope(
            self.state(target).group, source, self.group._processes[source].incarnation, message
        )
        self.sent.clear()
        self.group._deliver(str(target), [fx.Received(envelope)])
        return [message for at, to, message in self.sent if (at, to) == (target, source)]

    def append(
        self, target: int, epoch: int, previous: int, commit: int, round_: int = 9
    ) -> m.Append:
        """An append without entries that fits the log of `target` at `previous`."""
        log = self.state(target).log
        return m.Append(
            epoch=epoch,
            previous_index=previous,
            previous_epoch=log.epoch_at(previous),
            entries=(),
            commit=commit,
            visible_index=0,
            round=round_,
            transferring=False,
            previous_chain=log.chain_at(previous),
        )


def with_suffix() -> tuple[Wired, int]:
    """Replica 1 has an entry of epoch 1 that isn't committed; its index."""
    wired = Wired()
    wired.group.play(["cut 0>2", "cut 1>0", "propose 0 word", "run 20"])
    index = wired.state(1).log.last_index
    assert wired.state(1).commit == index - 1
    return wired, index


def test_an_empty_append_confirms_the_log_only_up_to_its_previous_index() -> None:
    """A later entry may differ from the leader's, so it is neither acknowledged nor committed."""
    wired, index = with_suffix()
    [answer] = wired.deliver(2, 1, wired.append(1, epoch=2, previous=index - 1, commit=index))
    assert answer == m.Appended(2, accepted=True, match=index - 1, round=9)
    assert (wired.state(1).commit, wired.state(1).log.last_index) == (index - 1, index)
    [answer] = wired.deliver(2, 1, wired.append(1, epoch=2, previous=index, commit=index))
    assert answer == m.Appended(2, accepted=True, match=index, round=9)
    assert wired.state(1).commit == index


def test_a_mismatched_append_is_rejected_with_the_index_to_retry_from() -> None:
    """The hint is the end of the log, or the last index before the conflicting epoch."""
    wired, index = with_suffix()
    fits = wired.append(1, epoch=2, previous=index, commit=0)
    gap = m.Append(2, index + 3, 1, (), 0, 0, 9, transferring=False, previous_chain="x")
    assert wired.deliver(2, 1, gap) == [m.Appended(2, accepted=False, match=index, round=9)]
    differs = m.Append(2, index, 2, (), 0, 0, 9, transferring=False, previous_chain="x")
    [answer] = wired.deliver(2, 1, differs)
    assert answer == m.Appended(2, accepted=False, match=wired.state(1).commit, round=9)
    assert wired.deliver(2, 1, fits) == [m.Appended(2, accepted=True, match=index, round=9)]


def test_a_follower_rejects_a_deposed_leaders_messages_and_replies_with_the_newer_epoch() -> None:
    wired, index = with_suffix()
    wired.deliver(2, 1, wired.append(1, epoch=3, previous=index, commit=index))
    before = wired.group.play(["log 1"])[-1]
    old = wired.append(1, epoch=1, previous=index, commit=index)
    for message in (old, m.EntriesDeleted(1, index + 5, 9)):
        assert wired.deliver(0, 1, message) == [m.StaleEpoch(3)]
    assert wired.group.play(["log 1"])[-1] == before
    assert wired.state(1).epoch == 3


def test_a_leader_told_that_its_epoch_is_stale_steps_down_only_if_given_a_newer_epoch() -> None:
    wired = Wired()
    wired.deliver(1, 0, m.StaleEpoch(wired.state(0).epoch))
    assert leaders(wired.group) == 0
    wired.deliver(1, 0, m.StaleEpoch(wired.state(0).epoch + 4))
    assert leaders(wired.group) == -1
    assert wired.state(0).seen_epoch == 5


def test_acknowledgements_from_another_epoch_or_beyond_the_log_commit_nothing() -> None:
    wired = Wired()
    wired.group.play(["cut 1>0", "cut 2>0"])
    assert answers(wired.group.play(["propose 0 word", "read 0", "run 20"])) == []
    last, epoch = wired.state(0).log.last_index, wired.state(0).epoch
    for wrong in (epoch - 1, epoch + 1):
        wired.deliver(1, 0, m.Appended(wrong, accepted=True, match=last, round=99))
    assert wired.state(0).commit == last - 1
    beyond = m.Appended(epoch, accepted=True, match=last + 7, round=0)
    wired.deliver(1, 0, beyond)
    assert wired.state(0).commit == last - 1
    wired.deliver(1, 0, m.Appended(epoch, accepted=True, match=last, round=0))
    assert wired.state(0).commit == last


def test_only_granted_votes_of_the_campaigns_epoch_elect_a_leader() -> None:
    wired = Wired()
    wired.group.play(["crash 0", "cut 2>1", "run 60"])
    for other in (
        m.PreVoted(3, granted=True, voted_epoch=1),
        m.PreVoted(2, granted=False, voted_epoch=1),
    ):
        wired.deliver(2, 1, other)
        assert wired.state(1).epoch == 1
    wired.deliver(2, 1, m.PreVoted(2, granted=True, voted_epoch=1))
    epoch, last_position = wired.state(1).epoch, wired.state(1).log.last_position
    assert epoch == 2
    right = m.Vote(epoch, YES, epoch, *last_position)
    for wrong in (
        replace(right, epoch=epoch - 1),
        replace(right, epoch=epoch + 1),
        replace(right, granted=False),
    ):
        wired.deliver(2, 1, wrong)
        assert leaders(wired.group) == -1
    wired.deliver(2, 1, right)
    assert leaders(wired.group) == 1


def test_a_leadership_transfer_request_from_another_epoch_is_ignored() -> None:
    wired = Wired()
    for epoch in (0, 2, 7):
        wired.deliver(0, 1, m.TimeoutNow(epoch, 0, ()))
    wired.group.play(["run 20"])
    assert leaders(wired.group) == 0
    wired.deliver(0, 1, m.TimeoutNow(1, 0, ()))
    wired.group.play(["run 20"])
    assert leaders(wired.group) == 1


def test_a_voter_becomes_a_learner_when_it_installs_a_snapshot_that_omits_it() -> None:
    wired = Wired()
    core = wired.state(1)
    names = [process.incarnation for process in wired.group._processes]
    voters = ((0, names[0]), (1, "another"), (2, names[2]))
    index = core.log.last_index + 5
    head = '["", 0]'
    part = m.StatePart(core.group, 0, (), index, 1, "chain", voters, 0, 0, len(head), head)
    counted = [core.voter]
    [refused, _] = wired.deliver(0, 1, m.EntriesDeleted(1, index, 9))
    assert refused == m.Appended(1, accepted=False, match=core.commit, round=9)
    [answer] = wired.deliver(0, 1, part)
    assert answer == m.Appended(1, accepted=True, match=index, round=9)
    assert [*counted, core.voter] == [True, False]
    assert (core.commit, core.applied, core.durable, core.log.last_index) == (index,) * 4


def test_a_leader_steps_down_on_a_heartbeat_from_a_newer_leader() -> None:
    wired = Wired()
    heartbeat = status.heartbeat(wired.state(1), 0)
    wired.deliver(1, 0, replace(heartbeat, epoch=4, leading=True))
    assert (leaders(wired.group), wired.state(0).known_leader) == (-1, 1)


def test_a_follower_handles_a_finished_disk_write_at_once_only_if_behind_or_voters_change() -> None:
    wired = Wired()
    waits = {
        process.replica: process.core.waits_for_disk()
        for process in wired.group._processes
        if process.core is not None
    }
    assert waits == {0: False, 1: False, 2: False}
    core = wired.group._processes[1].core
    assert core is not None
    core.replica.commit += 1
    assert core.waits_for_disk()
    core.replica.commit -= 1
    core.replica.voters.add(m.Entry(1, 9, m.ADD, addition(3, "i"), ""))
    assert core.waits_for_disk()


def answer_of(wired: Wired, replica: int, **changed: Any) -> fx.Received:
    """A backup's answer to leader 0: it has the whole log."""
    state = wired.state(0)
    rounds = wired.group._processes[0].core.leadership.rounds  # type: ignore[union-attr]
    answer = m.Appended(state.epoch, accepted=True, match=state.log.last_index, round=rounds.sent)
    incarnation = wired.group._processes[replica].incarnation
    return fx.Received(m.Envelope(state.group, replica, incarnation, replace(answer, **changed)))


def test_a_leader_defers_handling_a_followers_acknowledgement_only_if_it_is_redundant() -> None:
    """The leader's own write commits nothing, and the second follower's acknowledgement is
    redundant."""
    wired = Wired()
    core = wired.group._processes[0].core
    assert core is not None
    known = answer_of(wired, 2)
    assert not core.replicator.awaits(known)
    for more in ({"accepted": False}, {"match": 1}, {"round": 99}):
        assert core.replicator.awaits(answer_of(wired, 2, **more))
    stranger = replace(known.envelope, incarnation="another")
    assert core.replicator.awaits(fx.Received(stranger))
    core.step([fx.Propose("p", '"word"')], core.replica.now, 1)
    assert not core.waits_for_disk()
    assert core.replicator.awaits(known)  # there is more to send to it
    first = answer_of(wired, 1)
    assert core.replicator.awaits(first)
    core.step([first], core.replica.now, 1)
    assert core.waits_for_disk()
    core.step([fx.Persisted()], core.replica.now, 1)
    assert core.replica.commit == core.replica.log.last_index
    assert not core.replicator.awaits(answer_of(wired, 2))


def test_a_leader_defers_an_invalidation_acknowledgement_until_its_entry_is_applied() -> None:
    """The write cannot become visible before it is applied."""
    core = Wired().group._processes[0].core
    assert core is not None
    index = core.replica.applied
    told = [fx.FromLeaseHolder(m.Invalidated("f", "s", index + more)) for more in (0, 1)]
    assert [core.replicator.awaits(each) for each in told] == [True, False]
    assert core.replicator.awaits(fx.FromLeaseHolder(m.ReturnLease("f", "s")))


def heartbeat_of(wired, replica, arrived=math.inf):
    """The current heartbeat of a replica, as an event."""
    state = wired.state(replica)
    envelope = m.Envelope(state.group, replica, state.incarnation, status.heartbeat(state, 0))
    return fx.Received(envelope, arrived)


def test_a_known_followers_heartbeat_is_handled_lazily_except_during_shutdown_or_leader_loss():
    """Campaigns and leadership transfers depend on these heartbeats."""
    wired = Wired()
    leader, follower = (wired.group._processes[each].core for each in (0, 1))
    heartbeat = heartbeat_of(wired, 2)
    assert not leader.awaits(heartbeat)
    assert not follower.awaits(heartbeat)
    assert follower.awaits(heartbeat_of(wired, 0))
    assert leader.awaits(fx.Received(replace(heartbeat.envelope, incarnation="another")))
    for core, event in ((leader, fx.ShutDown()), (follower, fx.Probed(0, refused=True))):
        core.step([event], core.replica.now, 1)
        assert core.awaits(heartbeat)


def test_a_peers_failure_timeout_counts_from_when_its_heartbeat_arrived_not_when_it_was_handled():
    """Otherwise a dead peer would delay campaigns for longer."""
    wired = Wired()
    core = wired.group._processes[1].core
    replica, arrived = core.replica, core.replica.now + 1
    core.step([heartbeat_of(wired, 2, arrived)], arrived + replica.timeout - 1, 1)
    assert replica.alive(replica.peers[2])
    core.step([], replica.now + 2, 1)
    assert not replica.alive(replica.peers[2])


@pytest.mark.parametrize(("elapsed", "sent"), [(0.5, False), (0.9, True)])
def test_a_leader_sends_a_nearly_due_heartbeat_early_with_the_quorum_check_for_a_read(
    elapsed, sent
):
    """The followers then wake up only once."""
    core = Wired().group._processes[0].core
    replica, interval_ms = core.replica, core.replica.settings.heartbeat_interval_ms
    assert core.step([], replica.now + interval_ms, 1).heartbeat
    effects = core.step([fx.Read("r", "linearizable")], replica.now + elapsed * interval_ms, 1)
    assert effects.send_early
    assert bool(effects.heartbeat) == sent


@pytest.mark.parametrize(("elapsed", "sent"), [(0.2, False), (0.9, True), (1.01, True)])
def test_a_follower_sends_its_nearly_due_heartbeat_when_the_leaders_heartbeat_arrives(
    elapsed, sent
):
    """The follower's timer waits for a slightly late leader. Extra heartbeats get no response."""
    wired = Wired()
    core = wired.group._processes[1].core
    replica, interval_ms = core.replica, core.replica.settings.heartbeat_interval_ms
    assert core.step([heartbeat_of(wired, 0)], replica.now + interval_ms, 1).heartbeat
    arrival = replica.now + elapsed * interval_ms
    assert arrival < core.wake_at()
    assert bool(core.step([heartbeat_of(wired, 0)], arrival, 1).heartbeat) == sent


def test_a_heartbeat_from_another_group_is_ignored() -> None:
    """The sender is a replica that was not erased when the group was restored from a backup."""
    wired = Wired()
    heartbeat = status.heartbeat(wired.state(1), 0)
    wired.deliver(1, 0, replace(heartbeat, group="other", epoch=9, leading=True))
    assert (leaders(wired.group), wired.state(0).seen_epoch) == (0, 1)


def test_a_replica_ignores_a_leaders_heartbeat_after_voting_in_a_newer_epoch() -> None:
    wired = Wired()
    wired.deliver(1, 2, m.RequestVote(5, 9, 9, transferring_epoch=1))
    assert wired.state(2).epoch == 5
    heartbeat = status.heartbeat(wired.state(0), 0)
    wired.deliver(0, 2, replace(heartbeat, epoch=3, leading=True))
    assert wired.state(2).known_leader == -1


def test_a_peer_qualifies_for_failback_only_while_caught_up_and_not_shutting_down() -> None:
    """Otherwise the leadership would be transferred to the peer too early."""
    wired = Wired()
    heartbeat = status.heartbeat(wired.state(1), 0)
    for changed, steady in (
        ({"caught_up": False}, False),
        ({}, True),
        ({"shutting_down": True}, False),
        ({}, True),
    ):
        wired.deliver(1, 0, replace(heartbeat, **changed))
        assert (wired.state(0).peers[1].steady_since < math.inf) is steady


@pytest.mark.parametrize(
    ("changed", "broken"),
    [
        ({"commit": 99}, "applied ≤ commit ≤ last"),
        ({"applied": 99}, "applied ≤ commit ≤ last"),
        ({"durable": 99}, "durable ≤ last"),
        ({"applied": 0}, "visible ≤ applied"),
        ({"visible_index": 99}, "visible ≤ applied"),
        ({"voted_for": fx.VotedFor(1, 2)}, "a leader has voted for itself"),
        ({"log": log_after(3), "durable": 0}, "base ≤ applied"),
    ],
)
def test_a_violated_state_invariant_raises_an_invariant_error(
    changed: dict[str, Any], broken: str
) -> None:
    """A replica that continued could violate its guarantees to clients."""
    wired = Wired()
    core = wired.group._processes[0].core
    assert core is not None
    core.end()
    for name, value in changed.items():
        setattr(core.replica, name, value)
    with pytest.raises(InvariantError, match=f"^{broken} doesn't hold: {{'role': 'catalog'"):
        core.end()


def test_a_replica_follows_a_new_leader_whose_first_message_reports_compacted_entries() -> None:
    wired, index = with_suffix()
    wired.deliver(2, 1, m.EntriesDeleted(3, index + 5, 9))
    assert (wired.state(1).epoch, wired.state(1).known_leader) == (3, 2)


def test_a_peers_wait_for_failback_restarts_after_a_silence_of_more_than_a_timeout() -> None:
    wired = Wired()
    state, heartbeat = wired.state(0), status.heartbeat(wired.state(1), 0)
    now = wired.group.now
    for silence, steady in ((400.0, 5.0), (401.0, now)):
        state.peers[1].steady_since, state.peers[1].received = 5.0, now - silence
        wired.deliver(1, 0, heartbeat)
        assert state.peers[1].steady_since == steady


def syncing() -> Wired:
    """Replica 1 has the votes of a majority in epoch 2, and fetches the longer log of 2."""
    wired = Wired()
    wired.group.play(["crash 0", "cut 2>1", "run 60"])
    wired.deliver(2, 1, m.PreVoted(2, granted=True, voted_epoch=1))
    wired.deliver(2, 1, m.Vote(2, YES, 2, 1, 500))
    assert wired.state(1).state is State.SYNCING
    return wired


def test_each_received_part_extends_the_log_sync_deadline_by_a_timeout() -> None:
    wired = syncing()
    for index, ms in enumerate((250, 399, 399), wired.state(1).commit + 1):
        wired.group.play([f"run {ms}"])
        entry = m.Entry(1, index, m.NOOP, "", "")
        assert wired.deliver(2, 1, m.LogEntries(2, index - 1, (entry,), 500))
        assert wired.state(1).state is State.SYNCING
    wired.group.play(["run 401"])
    assert wired.state(1).state is not State.SYNCING


def test_a_candidate_becomes_a_learner_if_the_synced_log_removes_it_from_the_voters() -> None:
    wired = syncing()
    state = wired.state(1)
    log = Log(state.log.after(0, 99, 99_999))
    log.make(1, m.REMOVE, removal(1, state.incarnation))
    wired.deliver(2, 1, m.LogEntries(2, state.commit, log.after(state.commit, 9, 9_999), 3))
    assert (state.state, state.voter) == (State.FOLLOWER, False)


def test_a_candidate_delays_its_next_campaign_if_its_source_has_compacted_needed_entries() -> None:
    """The source has those entries, so it should campaign first."""
    wired = syncing()
    entry = m.Entry(1, 400, m.NOOP, "", "")
    wired.deliver(2, 1, m.LogEntries(2, 399, (entry,), 500))
    assert wired.state(1).state is State.FOLLOWER
    begun = "1 event pre_vote_started epoch 3"
    assert begun not in wired.group.play(["run 1500"])
    assert begun in wired.group.play(["run 300"])


def test_a_former_leader_does_not_start_serving_when_it_applies_the_index_of_its_no_op() -> None:
    wired = Wired()
    wired.state(1).noop_index = wired.state(1).log.last_index + 1
    lines = wired.group.play(["propose 0 word", "run 200"])
    assert wired.state(1).applied == wired.state(1).noop_index
    assert not any("leadership_open" in line for line in lines)
