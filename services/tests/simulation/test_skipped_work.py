"""The work that a core skips would have had no effect."""

import math
from collections import Counter

import pytest

from emporium.core.replication.core import Core
from tests.simulation.run import run_seed
from tests.support.sampling import sampled


@pytest.mark.full
@pytest.mark.parametrize("seed", sampled(range(3, 43)))
def test_polling_every_part_gives_the_same_trace(seed, monkeypatch):
    """Every message, sync and reply happens at the same virtual time."""
    expected = run_seed(seed, tracing=True).trace
    advance, skippable = Core.advance, Counter()

    def poll(core):
        skippable["supervision"] += core.replica.now < core._supervision_due
        skippable["replication"] += core.replica.now < core._replication_due
        core._supervision_due = core._replication_due = -math.inf
        advance(core)

    monkeypatch.setattr(Core, "advance", poll)
    for polled, line in zip(run_seed(seed, tracing=True).trace, expected, strict=True):
        assert polled == line
    assert all(skippable.values())
