"""The modes of a group, as policies over a passive view (PROTOCOL 2)."""

from __future__ import annotations

from dataclasses import replace

import pytest

from emporium._core.ops.config.settings import MODES
from emporium._core.replication.election.policies import POLICIES, policy_of
from emporium._core.replication.election.policies.leader import PickedLeader
from emporium._core.replication.election.policies.primary_backup import PrimaryBackup
from emporium._core.replication.election.policies.raft import Raft
from emporium._core.replication.election.policy import CampaignView, Policy, rank

TIMEOUT = 400.0


def view(replica: int, attempts: int = 0, *, goes_last: bool = False) -> CampaignView:
    """What a policy sees in a healthy group of three."""
    others = tuple(other for other in (0, 1, 2) if other != replica)
    return CampaignView(
        replica=replica,
        incarnation=f"i{replica}",
        epoch=1,
        attempts=attempts,
        timeout_ms=TIMEOUT,
        heartbeat_interval_ms=100.0,
        leader_gone=True,
        peers=others,
        alive=others,
        ready=others,
        goes_last=goes_last,
    )


def test_each_mode_that_can_be_set_has_a_policy() -> None:
    """And the other way round."""
    assert set(POLICIES) == set(MODES)


def test_an_unknown_mode_is_refused_with_those_that_are_known() -> None:
    """By name."""
    assert policy_of("primary-backup").name == "primary-backup"
    with pytest.raises(ValueError, match=r"mode: 'paxos' is not known; allowed: .*primary-backup"):
        policy_of("paxos")


@pytest.mark.parametrize("policy", POLICIES.values(), ids=lambda each: each.name)
def test_every_voter_campaigns_in_the_end(policy: Policy) -> None:
    """A delay is bounded, and the same again for the same view."""
    for replica in (0, 1, 2):
        for attempts in range(20):
            seen = view(replica, attempts, goes_last=True)
            assert 0 <= policy.campaign_delay(seen) <= 2 * TIMEOUT
            assert policy.campaign_delay(seen) == policy.campaign_delay(seen)
            assert policy.pre_vote_interval(seen) > 0


def test_the_smallest_id_is_preferred_in_primary_backup() -> None:
    """Each smaller id that is ready goes first."""
    policy = PrimaryBackup()
    assert [rank(policy, replica, (0, 1, 2)) for replica in (0, 1, 2)] == [0, 1, 2]
    assert [policy.campaign_delay(view(replica)) for replica in (0, 1, 2)] == [0.0, 100.0, 200.0]
    assert policy.campaign_delay(view(0, goes_last=True)) == 200.0
    # After a failed campaign another time for each id, for four campaigns in turn.
    later = [[policy.campaign_delay(view(own, n)) for n in range(5)] for own in (0, 1)]
    assert later == [[0.0, 25.0, 50.0, 75.0, 0.0], [100.0, 150.0, 200.0, 250.0, 100.0]]


def test_the_greatest_id_is_preferred_in_leader_and_frontends_have_a_head_start() -> None:
    """Two heartbeats after a proven death; as long as they nominate after a silence."""
    policy = PickedLeader()
    assert [policy.campaign_delay(view(replica)) for replica in (2, 1, 0)] == [200.0, 300.0, 400.0]
    silent = replace(view(2), leader_gone=False)
    assert policy.campaign_delay(silent) == 0.0
    assert policy.campaign_delay(replace(silent, frontends_ms=300.0)) == 300.0
    assert policy.campaign_delay(replace(view(0), nominated=True)) == 0.0
    assert policy.campaign_delay(view(2, attempts=1)) == 200.0 + 75.0


def test_raft_randomised_timeout() -> None:
    """A hash of incarnation, epoch and attempt: another one each time, within a timeout after a
    silence and within half of one after a proven death. None is preferred."""
    policy = Raft()
    views = [view(replica, attempts) for replica in (0, 1, 2) for attempts in range(10)]
    after_death = {policy.campaign_delay(each) for each in views}
    after_silence = {policy.campaign_delay(replace(each, leader_gone=False)) for each in views}
    assert len(after_death) == len(after_silence) == 30
    assert TIMEOUT / 4 < max(after_death) < TIMEOUT / 2 < max(after_silence) < TIMEOUT
    assert min(after_silence) < TIMEOUT / 4
    assert rank(policy, 2, (0, 1)) == 0
