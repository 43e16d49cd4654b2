"""Places for those who wait for other processes, and what the public port says of itself."""

import pytest

from emporium.core.http.overload.request_queue import (
    Line,
    Queued,
    QueuedRequest,
    RequestPermits,
    serving,
)
from emporium.core.http.process.health import Health, page
from emporium.core.ops.clock import ManualClock
from emporium.core.ops.errors import Overloaded
from emporium.core.ops.telemetry.metrics import Metrics
from emporium.core.ops.telemetry.request_load import AT_CAPACITY_MS, REQUEST_LOAD, RequestLoad

PATIENCE_MS = 2_500.0
MOST_WAITING = 20


class Crowd:
    """Requests at a gate with one place."""

    def __init__(self, most_waiting: int = MOST_WAITING) -> None:
        self.turns: list[QueuedRequest] = []
        self.clock = ManualClock()
        self.all = RequestPermits(1, PATIENCE_MS, most_waiting, self.clock)
        self.permits = self.all.line()
        self.woken: list[QueuedRequest] = []

    def turn(self) -> QueuedRequest:
        """A request."""
        self.turns.append(turn := QueuedRequest(self.woken.append))
        return turn

    def disperse(self) -> None:
        """All requests are over: the process counts those that wait."""
        for turn in self.turns:
            turn.end()

    def queue(self, turn: QueuedRequest, line: Line | None = None) -> None:
        """It asks for a place, and there is none."""
        with serving(turn), pytest.raises(Queued):
            (line or self.permits).__enter__()

    def enter(self, turn: QueuedRequest) -> float:
        """It gets one; how long it has waited."""
        with serving(turn):
            return self.permits.__enter__()

    def leave(self) -> None:
        """Whoever is in leaves."""
        self.permits.__exit__(None, None, None)


def test_places_go_to_who_waits_longest() -> None:
    """One after the other, and nobody slips in between."""
    crowd = Crowd()
    assert crowd.enter(crowd.turn()) == 0
    turns = [crowd.turn() for _ in range(3)]
    for turn in turns:
        crowd.queue(turn)
    for number, turn in enumerate(turns):
        crowd.clock.advance(10)
        crowd.leave()
        assert crowd.woken == turns[: number + 1]
        crowd.queue(late := crowd.turn())
        assert crowd.enter(turn) == 10 * (number + 1)
        late.end()
    crowd.leave()
    assert crowd.enter(crowd.turn()) == 0


def test_who_has_waited_long_enough_is_refused() -> None:
    """And isn't woken any more."""
    crowd = Crowd()
    crowd.enter(crowd.turn())
    crowd.queue(turn := crowd.turn())
    assert not turn.expire(crowd.clock.now_ms() + PATIENCE_MS)
    assert turn.expire(crowd.clock.now_ms() + PATIENCE_MS + 1)
    with serving(turn), pytest.raises(Overloaded) as refused:
        crowd.permits.__enter__()
    assert refused.value.definite
    assert refused.value.retry_after_ms > 0
    crowd.leave()
    assert crowd.woken == []


def test_a_place_that_is_not_used_goes_on_to_the_next() -> None:
    """The request turned out to need none, or ended."""
    crowd = Crowd()
    crowd.enter(crowd.turn())
    first, second = crowd.turn(), crowd.turn()
    crowd.queue(first)
    crowd.queue(second)
    crowd.leave()
    first.end()
    assert crowd.woken == [first, second]
    crowd.enter(second)
    second.end()
    crowd.leave()
    assert crowd.enter(crowd.turn()) == 0


def test_what_was_begun_is_not_begun_anew() -> None:
    """A request that has had a place may have done something: it is refused, never queued."""
    crowd = Crowd()
    crowd.enter(turn := crowd.turn())
    with serving(turn), pytest.raises(Overloaded):
        crowd.permits.__enter__()


def test_the_queue_is_bounded() -> None:
    """And where nobody can begin a request anew there is none."""
    crowd = Crowd()
    crowd.enter(crowd.turn())
    with pytest.raises(Overloaded):
        crowd.permits.__enter__()
    turns = [crowd.turn() for _ in range(MOST_WAITING)]
    for turn in turns:
        crowd.queue(turn)
    with serving(crowd.turn()), pytest.raises(Overloaded):
        crowd.permits.__enter__()
    for turn in turns:
        turn.end()


def test_lines_take_turns() -> None:
    """A read waits for one purchase, not for all that came before it."""
    crowd = Crowd()
    crowd.enter(crowd.turn())
    purchases = [crowd.turn() for _ in range(3)]
    for purchase in purchases:
        crowd.queue(purchase)
    crowd.queue(read := crowd.turn(), crowd.all.line())
    crowd.leave()
    crowd.leave()
    assert crowd.woken == [purchases[0], read]
    crowd.disperse()


def test_who_would_wait_too_long_is_refused_at_once() -> None:
    """By how the line has moved lately."""
    crowd = Crowd()
    crowd.enter(crowd.turn())
    for _ in range(15):
        crowd.queue(crowd.turn())
    for _ in range(10):  # a permit in each 500 ms: of 15, the last would wait for 7 s
        crowd.clock.advance(500)
        crowd.leave()
        assert crowd.permits.join(crowd.turn()) in ("", "long-wait")
    assert crowd.permits.join(crowd.turn()) == "long-wait"
    with serving(crowd.turn()), pytest.raises(Overloaded):
        crowd.permits.__enter__()
    crowd.disperse()


def test_one_pause_of_a_line_is_no_long_wait() -> None:
    """400 turns of 4 ms take 1.6 s, also after a sync of 100 ms."""
    crowd = Crowd(most_waiting=500)
    crowd.enter(crowd.turn())
    for _ in range(400):
        crowd.queue(crowd.turn())
    for number in range(300):
        crowd.clock.advance(100 if number % 100 == 99 else 4)
        crowd.leave()
        assert crowd.permits.join(crowd.turn()) == ""
    crowd.disperse()


def test_a_request_joins_a_line_only_where_others_wait() -> None:
    """Nobody would wake it otherwise. No thread has worked for it, so it isn't counted yet."""
    crowd = Crowd()
    crowd.enter(crowd.turn())
    assert crowd.permits.join(crowd.turn()) is None
    crowd.queue(first := crowd.turn())
    assert crowd.permits.join(second := crowd.turn()) == ""
    assert (first.begun, second.begun) == (True, False)
    crowd.leave()
    crowd.leave()
    assert crowd.woken == [first, second]
    crowd.disperse()


def test_a_process_without_a_free_thread_is_unready_after_a_while() -> None:
    """While requests wait for one without a break."""
    clock = ManualClock()
    load = RequestLoad(clock)
    load.handed_over()
    assert not load.unready()
    clock.advance(AT_CAPACITY_MS + 1)
    assert load.unready()
    load.begun()
    assert not load.unready()


def test_refusals_and_waits_are_exported(monkeypatch: pytest.MonkeyPatch) -> None:
    """A counter by reason, gauges, and readiness."""
    metrics = Metrics("frontend", 0)
    metrics.show(dict)
    REQUEST_LOAD.refuse("malformed")
    text = metrics.text().decode()
    assert 'emporium_requests_refused_total{id="0",reason="malformed",role="frontend"}' in text
    assert 'emporium_requests_waiting{id="0",role="frontend"} 0.0' in text
    health = Health(dict, str, lambda: 0.0)
    assert page("/readyz", health, metrics).status == 200
    monkeypatch.setattr(REQUEST_LOAD, "unready", lambda: "crowded")
    assert page("/readyz", health, metrics).status == 503


def test_a_granted_permit_is_valid_in_every_line() -> None:
    """A restarted request that enters another line must not lose its permit."""
    crowd = Crowd()
    crowd.enter(crowd.turn())
    crowd.queue(turn := crowd.turn(), crowd.all.line())
    crowd.leave()
    crowd.enter(turn)
    crowd.leave()
    turn.end()
    assert crowd.all.free == 1
