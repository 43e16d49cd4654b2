"""For how long a replica has lacked what others have committed."""

from __future__ import annotations

import pytest

from emporium._core.replication.heartbeats.lag import MOST, Lag
from tests.unit.core.replication.test_group_rules import group


def test_a_replica_that_applies_what_it_hears_of_has_no_lag() -> None:
    """Also when heartbeats always name an entry that is still on its way."""
    lag = Lag()
    for second in range(10):
        now = second * 1_000.0
        lag.observe(now, applied=second * 100, committed=second * 100 + 5)
        assert lag.seconds(now + 10, applied=second * 100 + 5) == 0.0


def test_the_lag_is_the_age_of_the_oldest_entry_that_is_missing() -> None:
    """It grows while nothing is applied, and shrinks as the replica catches up."""
    lag = Lag()
    for second in range(1, 11):
        lag.observe(second * 1_000.0, applied=0, committed=second * 100)
    assert lag.seconds(10_000.0, applied=0) == 9.0
    assert lag.seconds(10_000.0, applied=550) == 4.0
    lag.observe(10_500.0, applied=999, committed=1_000)
    assert lag.seconds(11_000.0, applied=999) == 1.0
    assert lag.seconds(11_000.0, applied=1_000) == 0.0


def test_a_long_absence_takes_bounded_memory_and_keeps_its_beginning() -> None:
    """The oldest moment counts."""
    lag = Lag()
    for second in range(1, 2 * MOST):
        lag.observe(second * 1_000.0, applied=0, committed=second)
    assert lag.seconds(2 * MOST * 1_000.0, applied=0) == 2 * MOST - 1
    assert len(lag._missing) == MOST


def test_the_status_says_how_far_a_replica_is_behind() -> None:
    """It hears of the commits by a third replica, and doesn't get the entries."""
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
