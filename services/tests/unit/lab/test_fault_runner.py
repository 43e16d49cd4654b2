"""The fault runner leaves no fault behind, whichever step fails."""

from dataclasses import replace
from unittest.mock import Mock, call

import pytest

from emporium.lab.cluster.port import (
    DeadlinePassedError,
    FaultInjectionError,
    MemberStatus,
    wait_until,
)
from emporium.lab.faults import kinds
from emporium.lab.faults.runner import Deadlines, FaultRunner

LEADER = MemberStatus("order-0", "order", 0, "", 1, "", answers=True, leading=True, epoch=1)
FOLLOWER = replace(LEADER, name="order-1", replica=1, leading=False)


@pytest.fixture
def runner():
    """A runner whose cluster never elects a new leader."""
    cluster = Mock(wait_until=wait_until, replicas=lambda _role="": [LEADER, FOLLOWER])
    return FaultRunner(cluster, Deadlines(0, 0))


@pytest.mark.parametrize("restart_error", [None, FaultInjectionError])
def test_a_missed_failover_is_reported_after_recovery(runner, restart_error):
    """An error during recovery does not hide the timeout."""
    runner.cluster.start = Mock(side_effect=restart_error)
    kill = kinds.kill(runner.cluster)
    with pytest.raises(DeadlinePassedError), runner.outage(kill, LEADER) as outage:
        runner.wait_failover(outage)
    runner.cluster.start.assert_called_once_with(LEADER.name)


def test_a_partial_injection_is_undone(runner):
    """Only the target that was paused is resumed."""
    runner.cluster.pause = Mock(side_effect=[None, FaultInjectionError])
    with pytest.raises(FaultInjectionError):
        runner.inject(kinds.pause(runner.cluster), LEADER, FOLLOWER)
    runner.cluster.resume.assert_called_once_with(LEADER.name)


def test_a_failed_recovery_tries_every_target_and_can_be_retried(runner):
    """The retry skips the target that has recovered."""
    runner.cluster.resume = Mock(side_effect=[FaultInjectionError, None, None])
    outage = runner.inject(kinds.pause(runner.cluster), LEADER, FOLLOWER)
    with pytest.raises(FaultInjectionError):
        runner.recover(outage)
    runner.recover_all()
    assert runner.cluster.resume.mock_calls == [call(r.name) for r in (LEADER, FOLLOWER, LEADER)]


def test_two_restarted_followers_need_no_leader_among_them(runner):
    """The surviving replica may keep leading."""
    second = replace(FOLLOWER, name="order-2", replica=2)
    followers = [replace(r, voter=True, caught_up=True, serving=True) for r in (FOLLOWER, second)]
    runner.cluster.replicas = lambda: [LEADER, *followers]
    assert runner.start_again("order-1", "order-2") == followers
    runner.cluster.replicas = lambda: followers
    with pytest.raises(DeadlinePassedError):
        runner.start_again("order-1", "order-2")
