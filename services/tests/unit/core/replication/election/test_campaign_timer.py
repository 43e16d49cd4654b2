"""When a replica campaigns (PROTOCOL 2.2)."""

import math

import pytest

from emporium.core.replication.effects import Nominated
from emporium.core.replication.election.campaign_timer import CampaignTimer
from emporium.core.replication.election.policies.leader import PickedLeader
from emporium.core.replication.election.policies.primary_backup import PrimaryBackup
from emporium.core.replication.election.policy import Policy
from tests.support.in_memory.parts import Parts

TIMEOUT = 400.0


def timer(own: int, policy: Policy | None = None) -> tuple[Parts, CampaignTimer]:
    """That of a replica that hears its peers."""
    parts = Parts(own)
    return parts, CampaignTimer(parts.replica, policy or PrimaryBackup())


@pytest.mark.parametrize("own", [0, 1, 2])
def test_a_replica_delays_its_campaign_by_a_quarter_timeout_per_higher_priority_voter(
    own: int,
) -> None:
    """The delay starts at once after a proven death, and after the timeout if the leader is
    silent."""
    parts, due = timer(own)
    due.leader_gone()
    assert due.due() == own * TIMEOUT / 4
    due.restart()
    assert due.due() == TIMEOUT  # the delay is computed when the timeout is over
    parts.replica.now = TIMEOUT
    assert due.due() == TIMEOUT + own * TIMEOUT / 4


def test_a_leaders_heartbeat_restarts_the_election_timeout() -> None:
    """This holds even if an earlier leader was proven dead."""
    parts, due = timer(0)
    due.leader_gone()
    parts.replica.leader_observed = 300.0
    due.leader_observed()
    assert due.due() == 300.0 + TIMEOUT


def test_a_starting_replica_assumes_for_one_timeout_that_silent_voters_are_alive() -> None:
    """When all replicas restart, the smallest id then campaigns first, whichever starts first."""
    parts, due = timer(2)
    for peer in parts.replica.peers.values():
        peer.received = -math.inf
    assert due.view().alive == (0, 1)
    parts.replica.now = TIMEOUT
    parts.replica.voters.rebase(((0, "i0"), (2, "i2")))
    assert due.view().alive == (0,)
    parts.replica.now = TIMEOUT + 1
    assert due.view().alive == ()


def test_a_replica_that_is_shutting_down_campaigns_last() -> None:
    parts, due = timer(0)
    parts.replica.shutting_down = True
    assert due.others_go_first()
    assert due.due() == 2 * TIMEOUT / 4


def test_replicas_retry_failed_campaigns_after_different_delays() -> None:
    """This keeps two candidates from splitting the vote again."""
    delays = []
    for own in (0, 1, 2):
        _, due = timer(own)
        due.failed()
        delays.append(due.due() % (TIMEOUT / 4))
    assert len(set(delays)) == len(delays)


def test_winning_an_election_resets_the_campaign_backoff() -> None:
    _, due = timer(0)
    assert due.view().frontends_ms == 0.0
    due.failed()
    assert due.due() > 0.0
    due.won()
    assert due.due() == 0.0


def test_a_frontends_leader_nomination_lasts_two_timeouts_and_applies_only_to_the_nominee() -> None:
    """A nomination also ends when a newer leader begins."""
    parts, due = timer(1)
    due.nominated(Nominated(1, 3))
    for now, nominated in ((2 * TIMEOUT, True), (2 * TIMEOUT + 1, False)):
        parts.replica.now = now
        assert due.view().nominated is nominated
    for replica, epoch, nominated in ((1, 3, True), (1, 2, False), (2, 3, False)):
        parts.replica.leader_epoch = 3
        due.nominated(Nominated(replica, epoch))
        assert due.view().nominated is nominated


def test_a_replica_that_cannot_sync_its_log_campaigns_after_all_others() -> None:
    """This holds even while frontends keep nominating it. Otherwise no leader would ever be
    elected."""
    _, stuck = timer(2, PickedLeader())
    stuck.restart_later()
    parts, other = timer(0, PickedLeader())
    other.restart()
    while parts.replica.now < other.due():
        parts.replica.now += TIMEOUT / 4
        other.nominated(Nominated(2, 0))
    assert parts.replica.now < stuck.due()
