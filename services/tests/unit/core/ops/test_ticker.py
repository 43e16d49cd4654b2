"""A thread that does one thing again and again."""

import threading

import pytest

from emporium.core.ops.clock import ManualClock
from emporium.core.ops.ticker import Ticker
from tests.support.waiting import eventually


def test_it_calls_at_once_when_woken_and_no_more_when_stopped() -> None:
    """Whatever wait the action asked for."""
    calls: list[int] = []

    def act() -> float:
        calls.append(1)
        return 60_000.0

    ticker = Ticker("test", act)
    ticker.start()
    eventually(lambda: len(calls) == 1, "the first call")
    ticker.wake()
    eventually(lambda: len(calls) == 2, "the call after waking")
    ticker.stop()
    assert ticker.join(5)
    assert len(calls) == 2


def test_its_age_grows_while_an_action_hangs() -> None:
    """Liveness sees it."""
    leave = threading.Event()
    ticker = Ticker("test", lambda: 60_000.0 if leave.wait(10) else 0.0)
    ticker.start()
    eventually(lambda: ticker.age_ms() > 30, "the age grows")
    leave.set()
    ticker.stop()
    assert ticker.join(5)


@pytest.mark.parametrize("now", [1_000, 1_001, 1_249])
def test_polls_meet_without_waiting_longer_than_their_period(now):
    """It does not matter when they began."""
    assert now + Ticker("poll", float, ManualClock(now)).until_next(250) == 1_250
