"""Pre-votes and votes, without the rest of the core (PROTOCOL 1.3, 2.1)."""

import pytest

from emporium.core.replication import effects as fx
from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.election.election import Election
from emporium.core.replication.election.policies.leader import PickedLeader
from emporium.core.replication.election.policies.primary_backup import PrimaryBackup
from emporium.core.replication.election.policies.raft import Raft
from emporium.core.replication.election.policy import Policy
from emporium.core.replication.states import State
from tests.support.in_memory.parts import Parts

GRANTED, REFUSED = True, False


def election(parts: Parts, policy: Policy | None = None) -> Election:
    """The part alone."""
    return Election(parts.replica, parts.outbox, parts.writer, policy or PrimaryBackup())


def vote_of(parts: Parts) -> bool:
    """Whether the one vote that was sent was granted."""
    [(_, vote)] = parts.take_sent()
    assert isinstance(vote, m.Vote)
    return vote.granted


def test_a_replica_votes_for_only_one_candidate_per_epoch() -> None:
    """A repeated request from the same candidate gets the same vote again."""
    parts = Parts(0)
    part = election(parts)
    for candidate, granted in ((1, GRANTED), (1, GRANTED), (2, REFUSED)):
        part.on_request_vote(parts.peer(candidate), m.RequestVote(5, 0, 1, 0))
        assert vote_of(parts) is granted
    assert parts.replica.voted_for == fx.VotedFor(5, 1)
    assert not parts.replica.leader_transferring


@pytest.mark.parametrize(
    ("silent_ms", "transferring_epoch", "granted"),
    [(100.0, 0, REFUSED), (100.0, 1, GRANTED), (400.0, 0, REFUSED), (401.0, 0, GRANTED)],
)
def test_a_vote_is_denied_while_the_leader_is_alive_unless_it_is_transferring(
    silent_ms: float, transferring_epoch: int, granted: bool
) -> None:
    parts = Parts(0)
    parts.follow(1)
    parts.replica.now = silent_ms
    request = m.RequestVote(2, 0, 1, transferring_epoch)
    event = election(parts).on_request_vote(parts.peer(2), request)
    assert vote_of(parts) is granted
    assert isinstance(event, ev.SteppedDown) is granted
    assert parts.replica.leader_transferring is bool(transferring_epoch)


def test_a_pre_vote_is_granted_once_a_probe_shows_that_the_leader_is_dead() -> None:
    """The probe opens a new connection, and a refused connection proves the death."""
    parts = Parts(0)
    parts.follow(1)
    part = election(parts)
    part.on_pre_vote(parts.peer(2), m.PreVote(2, 0, 1))
    assert parts.outbox.effects.probe == [1]
    assert not parts.take_sent()
    part.on_probed(fx.Probed(1, refused=True))
    assert parts.take_sent() == [(2, m.PreVoted(2, GRANTED, 1))]


def test_a_refused_probe_of_another_follower_marks_it_dead_but_reports_no_event() -> None:
    parts = Parts(0)
    parts.follow(1)
    part = election(parts)
    part.on_probed(fx.Probed(2, refused=True))
    assert (parts.events(), parts.peer(2).dead) == ([], True)


def test_a_pre_vote_is_repeated_until_a_leader_is_observed() -> None:
    """A peer that was unreachable may be reachable by now."""
    parts = Parts(0)
    part = election(parts)
    parts.replica.state = State.PRE_CANDIDATE
    part.start_campaign()
    part.start_pre_vote()
    parts.take_sent()
    parts.replica.now = part.wake_at()
    assert part.tick() is None
    assert len(parts.take_sent()) == 2
    parts.follow(2)
    parts.replica.now = part.wake_at()
    assert part.tick() == ev.CampaignFailed()


def test_a_candidate_wins_only_after_its_own_vote_is_persisted() -> None:
    parts = Parts(0)
    part = election(parts)
    assert part.on_vote(parts.peer(1), m.Vote(1, GRANTED, 0, 0, 1)) is None, "nobody has asked"
    parts.replica.state = State.CANDIDATE
    part.start_campaign()
    for peer in (1, 2):
        assert part.on_vote(parts.peer(peer), m.Vote(1, GRANTED, 1, 0, 1)) is None
    assert part.own_vote_persisted() == ev.Won(1, 0)


def test_a_slow_vote_extends_the_campaign_once_and_within_bounds() -> None:
    """After a long stall, a split vote must still end."""
    parts = Parts(0)
    part = election(parts)
    parts.replica.state = State.CANDIDATE
    part.start_campaign()
    part.own_vote_persisted(60_000.0)
    deadline = part.wake_at()
    assert 2 < (deadline - parts.replica.now) / parts.replica.timeout <= 10
    parts.replica.now = deadline
    part.own_vote_persisted(60_000.0)
    assert part.tick() == ev.CampaignFailed()


def test_a_campaign_uses_an_epoch_above_every_epoch_seen() -> None:
    parts = Parts(0)
    part = election(parts)
    part.start_campaign()
    parts.take_sent()
    for epoch in (7, 5):
        part.on_vote(parts.peer(1), m.Vote(1, REFUSED, epoch, 0, 1))
        part.start_pre_vote()
        assert parts.take_sent() == [(peer, m.PreVote(8, 0, 1)) for peer in (1, 2)]
    for epoch in (9, 5):
        part.on_pre_voted(parts.peer(1), m.PreVoted(1, REFUSED, epoch))
        part.start_campaign()
    assert parts.replica.voted_for == fx.VotedFor(11, 0)


def test_a_candidate_syncs_from_the_log_with_the_newest_epoch_not_the_longest_log() -> None:
    parts = Parts(0)
    parts.log(1, 1, 1)
    part = election(parts)
    parts.replica.state = State.CANDIDATE
    part.start_campaign()
    part.own_vote_persisted()
    assert part.on_vote(parts.peer(2), m.Vote(1, GRANTED, 1, 2, 2)) == ev.LogBehind(2, 1)


def test_raft_grants_pre_votes_and_votes_only_for_up_to_date_logs() -> None:
    """Logs are compared by the epoch of the last entry, then by the last index."""
    parts = Parts(0)
    parts.log(1)
    part = election(parts, Raft())
    for last, granted in (((1, 1), REFUSED), ((1, 2), GRANTED)):
        part.on_pre_vote(parts.peer(1), m.PreVote(7, *last))
        assert parts.take_sent() == [(1, m.PreVoted(7, granted, 0))]
        part.on_request_vote(parts.peer(1), m.RequestVote(7, *last, 0))
        assert vote_of(parts) is granted


def test_a_frontends_leader_nomination_is_rejected_with_an_event_in_primary_backup_mode() -> None:
    """This mode elects its leader without the frontends."""
    parts = Parts(0)
    assert election(parts).on_nominated(fx.Nominated(0, 0)) is None
    [event] = parts.outbox.effects.events
    assert event.name == "nomination_refused"
    assert event.detail == "replica 0 after epoch 0: mode primary-backup takes no nominations"


def test_a_nominated_replica_campaigns_as_soon_as_the_leader_is_dead() -> None:
    """Until then, a nomination only makes the replica probe the leader."""
    parts = Parts(1)
    parts.follow(2)
    part = election(parts, PickedLeader())
    part.timer.restart()
    part.on_nominated(fx.Nominated(1, 1))
    assert parts.outbox.effects.probe == [2]
    assert part.tick() is None
    part.on_probed(fx.Probed(2, refused=True))
    assert part.tick() == ev.CampaignDue()


def test_a_replica_that_is_not_the_nominee_waits_before_campaigning_after_the_leader_dies() -> None:
    """It waits for two heartbeats, plus a quarter of the timeout per rank."""
    parts = Parts(0)
    parts.follow(2)
    part = election(parts, PickedLeader())
    part.on_nominated(fx.Nominated(1, 1))
    part.on_probed(fx.Probed(2, refused=True))
    assert part.tick() is None
    assert part.wake_at() == 300.0


def test_a_replica_rejects_its_nomination_for_an_old_epoch_or_while_it_is_shutting_down() -> None:
    """A replica that is shutting down still accepts the nomination of another replica."""
    parts = Parts(0)
    parts.follow(1, epoch=5)
    part = election(parts, PickedLeader())
    part.on_nominated(fx.Nominated(0, 4))
    assert parts.events() == ["nomination_refused"]
    parts.replica.shutting_down = True
    part.on_nominated(fx.Nominated(0, 5))
    assert parts.events() == ["nomination_refused"] * 2
    part.on_nominated(fx.Nominated(2, 5))
    assert len(parts.events()) == 2


def test_a_candidate_of_an_older_epoch_gets_no_vote() -> None:
    """The rejection carries the newer epoch and the position of the last entry."""
    parts = Parts(0)
    parts.writer.vote(5, 1)
    parts.outbox.begin()
    assert election(parts).on_request_vote(parts.peer(1), m.RequestVote(4, 9, 9, 0)) is None
    assert parts.events() == ["stale_epoch_refused"]
    assert parts.take_sent() == [(1, m.Vote(4, REFUSED, 5, 0, 1))]


def test_a_removed_replica_gets_no_pre_vote_unless_its_log_is_ahead() -> None:
    """If its log is ahead, this replica may lack the entry that added it."""
    parts = Parts(0)
    parts.log(1)
    parts.replica.voters.rebase(((0, "i0"), (1, "i1")))
    for last, granted in (((1, 2), REFUSED), ((1, 3), GRANTED)):
        election(parts).on_pre_vote(parts.peer(2), m.PreVote(7, *last))
        assert parts.take_sent() == [(2, m.PreVoted(7, granted, 0))]


def test_a_learner_does_not_deny_a_vote_because_its_own_log_is_longer() -> None:
    """In mode `raft`, the learner's log may end in its own removal, which the candidate lacks."""
    parts = Parts(0)
    parts.log(1)
    parts.replica.voters.rebase(((1, "i1"), (2, "i2")))
    election(parts, Raft()).on_request_vote(parts.peer(1), m.RequestVote(7, 0, 1, 0))
    assert vote_of(parts) is GRANTED


def test_a_pre_vote_cannot_be_won_while_a_leader_is_heard() -> None:
    parts = Parts(0)
    part = election(parts)
    parts.replica.state = State.PRE_CANDIDATE
    part.start_campaign()
    part.start_pre_vote()
    parts.follow(2)
    assert part.on_pre_voted(parts.peer(1), m.PreVoted(2, GRANTED, 0)) is None
    parts.replica.now = 401.0
    assert part.on_pre_voted(parts.peer(1), m.PreVoted(2, GRANTED, 0)) == ev.PreVoteWon()


def test_lost_connections_trigger_only_one_leader_probe_at_a_time() -> None:
    parts = Parts(0)
    parts.follow(1)
    part = election(parts)
    for lost, probes in ((1, [1]), (1, [1]), (2, [1])):
        part.on_lost(fx.Lost(lost))
        assert parts.outbox.effects.probe == probes
    part.on_probed(fx.Probed(1, refused=False))
    part.on_lost(fx.Lost(1))
    assert parts.outbox.effects.probe == [1, 1]


def test_granting_a_preferred_peers_pre_vote_ends_a_replicas_own_but_denying_it_does_not() -> None:
    for epoch, goes_on in ((1, True), (9, False)):
        parts = Parts(1)
        parts.writer.vote(1, 1)
        part = election(parts)
        part.start_campaign()
        parts.replica.state = State.PRE_CANDIDATE
        part.start_pre_vote()
        part.on_pre_vote(parts.peer(0), m.PreVote(epoch, 0, 1))
        won = part.on_pre_voted(parts.peer(2), m.PreVoted(3, GRANTED, 0))
        assert won == (ev.PreVoteWon() if goes_on else None)


def test_a_campaign_after_a_leadership_transfer_uses_exactly_the_next_epoch() -> None:
    """Higher epochs are ignored, because the transferred lease table is valid only for the next
    epoch."""
    parts = Parts(0)
    parts.replica.seen_epoch = 7
    election(parts).start_campaign(2)
    assert parts.replica.voted_for == fx.VotedFor(3, 0)


def test_a_campaign_fails_after_the_longer_of_half_a_timeout_and_three_heartbeats() -> None:
    for heartbeat, end in ((100.0, 300.0), (50.0, 200.0)):
        parts = Parts(0, heartbeat_interval_ms=heartbeat)
        part = election(parts)
        parts.replica.state = State.CANDIDATE
        part.start_campaign()
        assert part.wake_at() == end
        parts.replica.now = end - 1
        assert part.tick() is None
        parts.replica.now = end
        assert part.tick() == ev.CampaignFailed()


def test_a_candidate_that_fetched_missing_entries_wins_only_after_persisting_them() -> None:
    """A leader counts its whole log as stored on its own disk. The candidate gets one timeout for
    the write."""
    parts = Parts(0)
    part = election(parts)
    parts.replica.state = State.CANDIDATE
    part.start_campaign()
    part.own_vote_persisted()
    assert part.on_vote(parts.peer(1), m.Vote(1, GRANTED, 1, 0, 2)) == ev.LogBehind(1, 1)
    parts.outbox.begin()
    parts.writer.take(Parts(1).log(0).after(1, 9, 9_999))
    parts.replica.now = 100.0
    assert part.recount() is None
    assert part.wake_at() == 500.0
    assert part.on_vote(parts.peer(2), m.Vote(1, GRANTED, 1, 0, 1)) is None
    assert part.own_vote_persisted() == ev.Won(1, 0)
    parts.replica.voters.rebase(((1, "i1"), (2, "i2")))
    assert part.recount() == ev.CampaignFailed(), "the synced log has removed this replica"


def test_a_learner_rejects_its_own_nomination() -> None:
    """A learner still accepts the nomination of another replica."""
    parts = Parts(0)
    parts.replica.voters.rebase(((1, "i1"), (2, "i2")))
    part = election(parts, PickedLeader())
    part.on_nominated(fx.Nominated(1, 0))
    assert parts.events() == []
    part.on_nominated(fx.Nominated(0, 0))
    assert parts.outbox.effects.events[0].detail.endswith("it is no voter")


def test_a_follower_does_not_probe_its_leader_when_a_frontend_nominates_that_leader() -> None:
    """The nomination shows that the frontend can reach the leader."""
    parts = Parts(0)
    parts.follow(2)
    election(parts, PickedLeader()).on_nominated(fx.Nominated(2, 1))
    assert parts.outbox.effects.probe == []
