"""Replication lag: how long a replica has lacked entries that others have committed."""

import pytest

from emporium.core.replication.heartbeats.lag import MOST, Lag
from tests.unit.core.replication.test_group_rules import group


def test_a_replica_that_keeps_up_with_the_commits_has_no_lag() -> None:
    """This holds even if each heartbeat names an entry that is still in flight."""
    lag = Lag()
    for second in range(10):
        now = second * 1_000.0
        lag.observe(now, applied=second * 100, committed=second * 100 + 5)
        assert lag.seconds(now + 10, applied=second * 100 + 5) == 0.0


def test_the_lag_is_the_age_of_the_oldest_missing_entry() -> None:
    lag = Lag()
    for second in range(1, 11):
        lag.observe(second * 1_000.0, applied=0, committed=second * 100)
    assert lag.seconds(10_000.0, applied=0) == 9.0
    assert lag.seconds(10_000.0, applied=550) == 4.0
    lag.observe(10_500.0, applied=999, committed=1_000)
    assert lag.seconds(11_000.0, applied=999) == 1.0
    assert lag.seconds(11_000.0, applied=1_000) == 0.0


def test_a_long_lag_uses_bounded_memory_and_keeps_its_start_time() -> None:
    lag = Lag()
    for second in range(1, 2 * MOST):
        lag.observe(second * 1_000.0, applied=0, committed=second)
    assert lag.seconds(2 * MOST * 1_000.0, applied=0) == 2 * MOST - 1
    assert len(lag._missing) == MOST


def test_the_status_reports_the_lag_in_entries_and_seconds() -> None:
    """The replica learns of the commits from a third replica, but does not receive the entries."""
    made = group()

    def lag() -> tuple[object, object]:
        core = made._processes[1].core
        assert core is not None
        found = core.status()
        return found["lag_entries"], found["lag_seconds"]

    assert lag() == (0, 0.0)
    made.play(["cut 0>1", "propose 0 a", "run 100", "propose 0 b", "run 2000"])
    entries, seconds = lag()
    assert entries == 2
    assert seconds == pytest.approx(2.0, abs=0.15)
    made.play(["mend 0>1", "run 300"])
    assert lag() == (0, 0.0)
