"""Pacing, stopping and recording of the recording load generator."""

import random
import threading
from contextlib import contextmanager, nullcontext
from itertools import count
from types import SimpleNamespace

import pytest

from emporium.lab.workload import engine as engine_module
from emporium.lab.workload.engine import Behavior, LoadEngine


def repeating(iteration, **options):
    """A behavior without a session of its own."""
    return Behavior(lambda _number, _rng: nullcontext(iteration), **options)


def test_all_iterations_are_counted_and_samples_are_bounded():
    """Counters cover the whole run even when old samples are dropped."""
    engine = LoadEngine(1, max_samples=2)
    engine.start(repeating(lambda: engine.record(0.0, done=1), iterations=50), 4)
    assert engine.wait(30) == []
    assert (engine.counts(), engine.samples()) == ({"done": 200}, [0.0, 0.0])


@pytest.mark.parametrize(
    ("options", "pause_s"),
    [({}, 5), ({"keep_rate": True}, 3), ({"jitter": True}, random.Random("7-a0").uniform(0, 10))],
)
def test_pacing(options, pause_s, monkeypatch):
    """The pause after an iteration of 2 s is fixed, shortened, or drawn from the client's seed."""
    engine, pauses = LoadEngine(7), []
    monkeypatch.setattr(engine_module, "time", SimpleNamespace(monotonic=count(0, 2).__next__))
    monkeypatch.setattr(engine._stopping, "wait", pauses.append)
    engine.start(repeating(list, pause_s=5, iterations=1, **options), 1, "a")
    assert engine.wait(30) == []
    assert pauses == [pytest.approx(pause_s)]


def test_stop_interrupts_the_pause_and_finishes_the_session():
    """Until then, `wait` names the client."""
    engine, began = LoadEngine(1), threading.Event()

    @contextmanager
    def session(_number, _rng):
        yield began.set
        engine.record(finished=1)

    engine.start(Behavior(session, pause_s=3600), 1, "a")
    assert began.wait(30)
    assert engine.wait(0) == ["a0"]
    engine.stop()
    assert (engine.wait(30), engine.counts()) == ([], {"finished": 1})


def test_a_failed_client_is_reported():
    """The handler receives its name and exception."""
    errors = {}
    engine = LoadEngine(1, errors.__setitem__)
    engine.start(repeating([].pop), 1, "a")
    assert engine.wait(30) == []
    assert isinstance(errors["a0"], IndexError)
