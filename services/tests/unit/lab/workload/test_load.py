"""The background load: how it measures the time without a purchase."""

import types
from typing import Any

import pytest

from emporium.client.http_client import Recorded
from emporium.lab.checkers.history import Recorder
from emporium.lab.workload import recording as workload
from emporium.lab.workload.recording import Load, LoadSettings
from emporium.lab.workload.store import Store
from tests.support.waiting import eventually


def test_the_last_calls_are_no_gap(monkeypatch: pytest.MonkeyPatch) -> None:
    """A purchase that is still open when the load stops doesn't lengthen the gap."""
    clock, calls = [0.0], [0]

    def buy(_store: Store, item: str, **_: Any) -> Recorded:
        calls[0] += 1
        if calls[0] > 1:  # the second purchase is answered long after the end
            assert load._engine._stopping.wait(10)
            clock[0] += 60.0
        clock[0] += 1.0
        return Recorded("k" * 16, calls[0], item, 1, "buy", repeated=False)

    monkeypatch.setattr(Store, "buy", buy)
    monkeypatch.setattr(workload, "time", types.SimpleNamespace(monotonic=lambda: clock[0]))
    load = Load(["http://frontend"], Recorder(), LoadSettings(buyers=1, readers=0, buy_pause_s=0))
    load.start()
    eventually(lambda: calls[0] == 2, "the second purchase is under way")
    load.stop()
    counts = load.counts()
    assert counts.acknowledged == 2
    assert counts.longest_gap_s == 1.0
