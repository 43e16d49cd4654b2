"""When a leader changes its group's voters, and when it rejects a change (PROTOCOL 1.5, 1.6)."""

import math

import pytest

from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication.membership.membership import Membership
from emporium.core.replication.state import PeerState
from emporium.core.replication.states import State
from tests.support.in_memory.parts import Parts


def leading(*, opened: bool = True) -> tuple[Parts, Membership]:
    """Replica 0 leads 1 and 2, its no-op is committed; 3 is a learner that has caught up."""
    parts = Parts(0)
    parts.replica.peers[3] = PeerState(3, "i3", received=0.0)
    parts.lead()
    parts.replica.noop_index = parts.writer.append(m.NOOP).index
    if opened:
        parts.replica.commit = parts.replica.applied = 2
    for peer in (1, 2, 3):
        parts.tracker.progress(peer).match = 2
    confirm(parts)
    part = Membership(parts.replica, parts.outbox, parts.writer, parts.tracker, parts.rounds)
    return parts, part


def confirm(parts: Parts, peers=(1, 3)) -> None:
    """Replicas echo a new round."""
    parts.rounds.want()
    parts.rounds.send(0.0, 100.0)
    for peer in peers:
        parts.tracker.progress(peer).round = parts.rounds.sent
    parts.tracker.confirm_rounds()


def ask(parts: Parts, part: Membership, replica: int, *, voter: bool) -> object:
    """An operator's request, to which every peer responds; its answer."""
    request(parts, part, replica, voter=voter)
    if not parts.outbox.effects.replies:
        confirm(parts, tuple(parts.replica.peers))
        part.tick()
    return answer_of(parts)


def request(parts, part, replica, *, voter):
    """Begin a step with an operator's request."""
    parts.outbox.begin()
    part.on_request(fx.Request("operator", m.ChangeVoters(replica, voter), math.inf))


def answer_of(parts):
    """The step's only reply."""
    [reply] = parts.outbox.effects.replies
    assert reply.correlation_id == "operator"
    return reply.payload


def index(answer: object) -> int:
    """Where the change was appended."""
    assert isinstance(answer, m.VotersChanging)
    return answer.index


def reason(answer: object) -> str:
    """Why nothing was appended."""
    assert isinstance(answer, m.ChangeRefused)
    return answer.reason


def test_a_replica_that_lost_its_disk_replaces_its_old_voter_identity_after_catching_up() -> None:
    """This happens once, and only after a majority has confirmed the leader since the learner
    appeared."""
    parts, part = leading()
    parts.peer(2).incarnation = "new"
    parts.tracker.forget(2)
    parts.tracker.progress(2).match = 2
    part.tick()
    assert parts.replica.log.last_index == 2
    confirm(parts)
    for _ in range(2):
        part.tick()
    assert [parts.replica.log.entry(3).kind, parts.replica.log.last_index] == [m.REPLACE, 3]


def test_a_membership_change_is_rejected_until_the_previous_change_commits() -> None:
    """The replacement of a lost voter also waits."""
    parts, part = leading()
    assert index(ask(parts, part, 3, voter=True)) == 3
    assert parts.replica.voters.ids == (0, 1, 2, 3)
    assert reason(ask(parts, part, 2, voter=False)) == m.CHANGING
    parts.peer(2).incarnation = "new"
    parts.tracker.forget(2)
    parts.tracker.progress(2).match = 3
    confirm(parts)
    part.tick()
    assert parts.replica.log.last_index == 3
    parts.peer(2).incarnation = "i2"
    parts.replica.commit = parts.replica.applied = 3
    assert index(ask(parts, part, 2, voter=False)) == 4


def test_a_membership_change_is_rejected_until_the_leaders_no_op_commits() -> None:
    """This is Ongaro's fix for single-server changes: a leader first commits an entry of its own
    epoch."""
    parts, part = leading(opened=False)
    assert reason(ask(parts, part, 3, voter=True)) == m.NOT_LEADING


def test_adding_an_existing_voter_or_removing_a_non_voter_succeeds_without_a_log_entry() -> None:
    """This makes requests safe to retry."""
    parts, part = leading()
    assert index(ask(parts, part, 1, voter=True)) == 0
    assert index(ask(parts, part, 3, voter=False)) == 0
    assert parts.replica.log.last_index == 2


@pytest.mark.parametrize("lacks", ["a round", "entries", "a batch", "life", "everything"])
def test_a_learner_that_has_not_caught_up_cannot_become_a_voter(lacks: str) -> None:
    """Otherwise the next commit would wait for the new voter."""
    parts, part = leading()
    if lacks == "a round":
        parts.tracker.progress(3).joined_round = parts.rounds.sent + 1
    elif lacks == "entries":
        parts.tracker.progress(3).match = 1
    elif lacks == "a batch":
        parts.log(*[1] * (parts.settings.batch_entries + 1))
    elif lacks == "life":
        parts.peer(3).dead = True
    else:
        del parts.replica.peers[3]
    assert reason(ask(parts, part, 3, voter=True)) == m.NOT_READY


def test_a_membership_change_that_leaves_no_live_majority_is_rejected() -> None:
    """Replica 2 is dead. Without replica 1, only one of two voters would be alive. Replica 2 itself
    can be removed."""
    parts, part = leading()
    parts.peer(2).dead = True
    assert reason(ask(parts, part, 1, voter=False)) == m.NO_MAJORITY
    assert reason(ask(parts, part, 0, voter=False)) == m.NO_MAJORITY
    assert index(ask(parts, part, 2, voter=False)) == 3


def test_the_last_voter_cannot_be_removed() -> None:
    parts, part = leading()
    parts.replica.voters.rebase(((0, "i0"),))
    assert reason(ask(parts, part, 0, voter=False)) == m.NO_MAJORITY


def test_a_leader_that_removed_itself_makes_no_more_membership_changes() -> None:
    """Two disks with a replacement entry do not prove a commit if one belongs to a non-voter."""
    parts, part = leading()
    assert index(ask(parts, part, 0, voter=False)) == 3
    for commit, removed in ((2, False), (3, True)):  # it commits the entry first
        parts.replica.commit = parts.replica.applied = commit
        assert parts.replica.removed is removed
    assert reason(ask(parts, part, 3, voter=True)) == m.NOT_LEADING
    parts.peer(2).incarnation = "new"
    parts.tracker.forget(2)
    parts.tracker.progress(2).match = 3
    confirm(parts)
    part.tick()
    assert parts.replica.log.last_index == 3


def test_a_leader_rejects_membership_changes_during_a_leadership_transfer() -> None:
    parts, part = leading()
    parts.replica.state = State.TRANSFERRING
    assert reason(ask(parts, part, 3, voter=True)) == m.NOT_LEADING


def test_a_learner_that_lags_by_one_batch_can_become_a_voter() -> None:
    """Under load, a learner always lacks the newest entries."""
    parts, part = leading()
    parts.log(*[1] * parts.settings.batch_entries)
    assert index(ask(parts, part, 3, voter=True)) > 0


def test_a_removal_is_rejected_if_the_new_majority_needs_a_voter_that_was_never_seen() -> None:
    """This process's settings do not list the voter."""
    parts, part = leading()
    parts.replica.voters.rebase(((0, "i0"), (1, "i1"), (4, "i4")))
    assert reason(ask(parts, part, 1, voter=False)) == m.NO_MAJORITY


@pytest.mark.parametrize(("replica", "voter", "echoing"), [(2, False, (2, 3)), (3, True, (3,))])
def test_a_membership_change_is_rejected_unless_a_majority_of_the_new_voters_answers_the_leader(
    replica, voter, echoing
):
    """Replica 1 acknowledged earlier rounds and still seems alive, but it has just died."""
    parts, part = leading()
    request(parts, part, replica, voter=voter)
    confirm(parts, echoing)
    part.tick()
    assert not parts.outbox.effects.replies
    parts.replica.now = parts.replica.timeout
    part.tick()
    assert reason(answer_of(parts)) == m.NO_MAJORITY
    assert parts.replica.log.last_index == 2


def test_a_membership_change_awaiting_a_quorum_check_blocks_others_and_fails_on_step_down():
    parts, part = leading()
    request(parts, part, 2, voter=False)
    request(parts, part, 1, voter=False)
    assert reason(answer_of(parts)) == m.CHANGING
    parts.outbox.begin()
    part.end()
    assert reason(answer_of(parts)) == m.NOT_LEADING
    confirm(parts)
    part.tick()
    assert parts.replica.log.last_index == 2
