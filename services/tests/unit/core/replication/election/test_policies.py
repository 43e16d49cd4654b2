"""The election policy of each mode, as functions of a read-only view (PROTOCOL 2)."""

from dataclasses import replace

import pytest

from emporium.core.ops.config.settings import MODES
from emporium.core.replication.election.policies import POLICIES, policy_of
from emporium.core.replication.election.policies.leader import PickedLeader
from emporium.core.replication.election.policies.primary_backup import PrimaryBackup
from emporium.core.replication.election.policies.raft import Raft
from emporium.core.replication.election.policy import CampaignView, Policy, rank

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


def test_the_configurable_modes_are_exactly_the_modes_with_an_election_policy() -> None:
    assert set(POLICIES) == set(MODES)


def test_an_unknown_mode_is_rejected_with_the_list_of_known_modes() -> None:
    assert policy_of("primary-backup").name == "primary-backup"
    with pytest.raises(ValueError, match=r"mode: 'paxos' is not known; allowed: .*primary-backup"):
        policy_of("paxos")


@pytest.mark.parametrize("policy", POLICIES.values(), ids=lambda each: each.name)
def test_every_policy_gives_a_bounded_and_deterministic_campaign_delay(policy: Policy) -> None:
    for replica in (0, 1, 2):
        for attempts in range(20):
            seen = view(replica, attempts, goes_last=True)
            assert 0 <= policy.campaign_delay(seen) <= 2 * TIMEOUT
            assert policy.campaign_delay(seen) == policy.campaign_delay(seen)
            assert policy.pre_vote_interval(seen) > 0


def test_primary_backup_mode_prefers_the_smallest_id() -> None:
    policy = PrimaryBackup()
    assert [rank(policy, replica, (0, 1, 2)) for replica in (0, 1, 2)] == [0, 1, 2]
    assert [policy.campaign_delay(view(replica)) for replica in (0, 1, 2)] == [0.0, 100.0, 200.0]
    assert policy.campaign_delay(view(0, goes_last=True)) == 200.0
    # After a failed campaign another time for each id, for four campaigns in turn.
    later = [[policy.campaign_delay(view(own, n)) for n in range(5)] for own in (0, 1)]
    assert later == [[0.0, 25.0, 50.0, 75.0, 0.0], [100.0, 150.0, 200.0, 250.0, 100.0]]


def test_leader_mode_prefers_the_greatest_id_and_waits_for_nominations() -> None:
    """A replica waits for two heartbeats after a proven death. After a silence, it waits for as
    long as frontends nominate."""
    policy = PickedLeader()
    assert [policy.campaign_delay(view(replica)) for replica in (2, 1, 0)] == [200.0, 300.0, 400.0]
    silent = replace(view(2), leader_gone=False)
    assert policy.campaign_delay(silent) == 0.0
    assert policy.campaign_delay(replace(silent, frontends_ms=300.0)) == 300.0
    assert policy.campaign_delay(replace(view(0), nominated=True)) == 0.0
    assert policy.campaign_delay(view(2, attempts=1)) == 200.0 + 75.0


def test_raft_mode_randomizes_the_campaign_delay_and_prefers_no_replica() -> None:
    """The delay is a hash of incarnation, epoch and attempt. It is below a timeout after a silence,
    and below half a timeout after a proven death."""
    policy = Raft()
    views = [view(replica, attempts) for replica in (0, 1, 2) for attempts in range(10)]
    after_death = {policy.campaign_delay(each) for each in views}
    after_silence = {policy.campaign_delay(replace(each, leader_gone=False)) for each in views}
    assert len(after_death) == len(after_silence) == 30
    assert TIMEOUT / 4 < max(after_death) < TIMEOUT / 2 < max(after_silence) < TIMEOUT
    assert min(after_silence) < TIMEOUT / 4
    assert rank(policy, 2, (0, 1)) == 0
