"""Pre-votes and votes, without the rest of the core (PROTOCOL 1.3, 2.1)."""

from __future__ import annotations

import pytest

from emporium._core.replication import effects as fx
from emporium._core.replication import events as ev
from emporium._core.replication import messages as m
from emporium._core.replication.election.election import Election
from emporium._core.replication.election.policies.leader import PickedLeader
from emporium._core.replication.election.policies.primary_backup import PrimaryBackup
from emporium._core.replication.election.policies.raft import Raft
from emporium._core.replication.election.policy import Policy
from emporium._core.replication.states import State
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


def test_a_replica_votes_once_in_an_epoch() -> None:
    """A repeated request gets the same vote again, another candidate none."""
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
def test_no_vote_against_a_living_leader(
    silent_ms: float, transferring_epoch: int, granted: bool
) -> None:
    """Unless that leader has asked the candidate to campaign."""
    parts = Parts(0)
    parts.follow(1)
    parts.replica.now = silent_ms
    request = m.RequestVote(2, 0, 1, transferring_epoch)
    event = election(parts).on_request_vote(parts.peer(2), request)
    assert vote_of(parts) is granted
    assert isinstance(event, ev.SteppedDown) is granted
    assert parts.replica.leader_transferring is bool(transferring_epoch)


def test_a_pre_vote_against_a_silent_leader_waits_for_the_proof_of_its_death() -> None:
    """A fresh connect decides; what is refused is dead."""
    parts = Parts(0)
    parts.follow(1)
    part = election(parts)
    part.on_pre_vote(parts.peer(2), m.PreVote(2, 0, 1))
    assert parts.outbox.effects.probe == [1]
    assert not parts.take_sent()
    part.on_probed(fx.Probed(1, refused=True))
    assert parts.take_sent() == [(2, m.PreVoted(2, GRANTED, 1))]


def test_the_death_of_a_backup_is_no_reason_to_campaign() -> None:
    """The leader may live."""
    parts = Parts(0)
    parts.follow(1)
    part = election(parts)
    part.on_probed(fx.Probed(2, refused=True))
    assert (parts.events(), parts.peer(2).dead) == ([], True)


def test_a_pre_vote_is_repeated_until_a_leader_is_observed() -> None:
    """A peer that couldn't be reached may be reached by now."""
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


def test_a_candidate_wins_with_a_majority_that_has_its_own_persisted_vote() -> None:
    """The peers' votes may come first; the own one counts when it is on the disk."""
    parts = Parts(0)
    part = election(parts)
    assert part.on_vote(parts.peer(1), m.Vote(1, GRANTED, 0, 0, 1)) is None, "nobody has asked"
    parts.replica.state = State.CANDIDATE
    part.start_campaign()
    for peer in (1, 2):
        assert part.on_vote(parts.peer(peer), m.Vote(1, GRANTED, 1, 0, 1)) is None
    assert part.own_vote_persisted() == ev.Won(1, 0)


def test_a_campaign_is_for_an_epoch_above_all_that_were_seen() -> None:
    """Whichever answer has shown them; an older one afterwards takes nothing back."""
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


def test_the_most_up_to_date_log_is_the_one_with_the_newest_epoch() -> None:
    """Not the longest one."""
    parts = Parts(0)
    parts.log(1, 1, 1)
    part = election(parts)
    parts.replica.state = State.CANDIDATE
    part.start_campaign()
    part.own_vote_persisted()
    assert part.on_vote(parts.peer(2), m.Vote(1, GRANTED, 1, 2, 2)) == ev.LogBehind(2, 1)


def test_raft_votes_only_for_up_to_date_logs() -> None:
    """Pre-vote and vote; compared by the epoch of the last entry, then by the last index."""
    parts = Parts(0)
    parts.log(1)
    part = election(parts, Raft())
    for last, granted in (((1, 1), REFUSED), ((1, 2), GRANTED)):
        part.on_pre_vote(parts.peer(1), m.PreVote(7, *last))
        assert parts.take_sent() == [(1, m.PreVoted(7, granted, 0))]
        part.on_request_vote(parts.peer(1), m.RequestVote(7, *last, 0))
        assert vote_of(parts) is granted


def test_a_nomination_is_counted_and_refused_where_the_mode_takes_none() -> None:
    """Primary-backup finds its leader without frontends."""
    parts = Parts(0)
    assert election(parts).on_nominated(fx.Nominated(0, 0)) is None
    [event] = parts.outbox.effects.events
    assert event.name == "nomination_refused"
    assert event.detail == "replica 0 after epoch 0: mode primary-backup takes no nominations"


def test_a_nominated_replica_campaigns_as_soon_as_the_leader_is_dead() -> None:
    """While it lives, a nomination makes it no candidate, and has it looked at."""
    parts = Parts(1)
    parts.follow(2)
    part = election(parts, PickedLeader())
    part.timer.restart()
    part.on_nominated(fx.Nominated(1, 1))
    assert parts.outbox.effects.probe == [2]
    assert part.tick() is None
    part.on_probed(fx.Probed(2, refused=True))
    assert part.tick() == ev.CampaignDue()


def test_the_others_give_a_nominated_replica_a_head_start() -> None:
    """Of two heartbeats, and the quarters of the timeout by rank."""
    parts = Parts(0)
    parts.follow(2)
    part = election(parts, PickedLeader())
    part.on_nominated(fx.Nominated(1, 1))
    part.on_probed(fx.Probed(2, refused=True))
    assert part.tick() is None
    assert part.wake_at() == 300.0


def test_a_nomination_is_refused_when_it_is_stale_or_names_an_unfit_replica() -> None:
    """And counted. Unfit: the nominated replica lacks entries, shuts down, or is no voter."""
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
    """But the newer epoch, and the end of the log."""
    parts = Parts(0)
    parts.writer.vote(5, 1)
    parts.outbox.begin()
    assert election(parts).on_request_vote(parts.peer(1), m.RequestVote(4, 9, 9, 0)) is None
    assert parts.events() == ["stale_epoch_refused"]
    assert parts.take_sent() == [(1, m.Vote(4, REFUSED, 5, 0, 1))]


def test_who_was_removed_gets_no_pre_vote() -> None:
    """Unless its log is ahead: the entry that added it may be missing here."""
    parts = Parts(0)
    parts.log(1)
    parts.replica.voters.rebase(((0, "i0"), (1, "i1")))
    for last, granted in (((1, 2), REFUSED), ((1, 3), GRANTED)):
        election(parts).on_pre_vote(parts.peer(2), m.PreVote(7, *last))
        assert parts.take_sent() == [(2, m.PreVoted(7, granted, 0))]


def test_a_learner_refuses_no_candidate_for_its_log() -> None:
    """In mode raft its log may end in its own removal, which the candidate lacks."""
    parts = Parts(0)
    parts.log(1)
    parts.replica.voters.rebase(((1, "i1"), (2, "i2")))
    election(parts, Raft()).on_request_vote(parts.peer(1), m.RequestVote(7, 0, 1, 0))
    assert vote_of(parts) is GRANTED


def test_a_leader_that_is_observed_meanwhile_ends_a_pre_vote() -> None:
    """However many would vote."""
    parts = Parts(0)
    part = election(parts)
    parts.replica.state = State.PRE_CANDIDATE
    part.start_campaign()
    part.start_pre_vote()
    parts.follow(2)
    assert part.on_pre_voted(parts.peer(1), m.PreVoted(2, GRANTED, 0)) is None
    parts.replica.now = 401.0
    assert part.on_pre_voted(parts.peer(1), m.PreVoted(2, GRANTED, 0)) == ev.PreVoteWon()


def test_one_probe_at_a_time() -> None:
    """Each connection that ends asks for one."""
    parts = Parts(0)
    parts.follow(1)
    part = election(parts)
    for lost, probes in ((1, [1]), (1, [1]), (2, [1])):
        part.on_lost(fx.Lost(lost))
        assert parts.outbox.effects.probe == probes
    part.on_probed(fx.Probed(1, refused=False))
    part.on_lost(fx.Lost(1))
    assert parts.outbox.effects.probe == [1, 1]


def test_a_less_preferred_pre_candidate_gives_way() -> None:
    """To one whose pre-vote it grants, and to no other."""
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


def test_a_transferred_leadership_gets_the_next_epoch() -> None:
    """Whatever other epochs were seen: the table of leases holds for this one alone."""
    parts = Parts(0)
    parts.replica.seen_epoch = 7
    election(parts).start_campaign(2)
    assert parts.replica.voted_for == fx.VotedFor(3, 0)


def test_a_campaign_has_half_a_timeout_or_three_heartbeats() -> None:
    """Then it is given up."""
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


def test_votes_are_counted_again_when_the_synced_log_is_on_the_disk() -> None:
    """A leader counts itself for its whole log. It gets a timeout for that."""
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


def test_a_learner_is_no_candidate_whoever_nominates_it() -> None:
    """It may know that another replica is nominated."""
    parts = Parts(0)
    parts.replica.voters.rebase(((1, "i1"), (2, "i2")))
    part = election(parts, PickedLeader())
    part.on_nominated(fx.Nominated(1, 0))
    assert parts.events() == []
    part.on_nominated(fx.Nominated(0, 0))
    assert parts.outbox.effects.events[0].detail.endswith("it is no voter")


def test_a_nomination_of_the_leader_itself_is_no_reason_to_probe_it() -> None:
    """The frontend reaches it."""
    parts = Parts(0)
    parts.follow(2)
    election(parts, PickedLeader()).on_nominated(fx.Nominated(2, 1))
    assert parts.outbox.effects.probe == []
