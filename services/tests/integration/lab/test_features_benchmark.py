"""The benchmark of searches, exports and staff commands."""

import pytest

from tests.benchmarks.features import __main__ as benchmark

pytestmark = pytest.mark.release


def test_every_row_is_measured_on_a_tiny_store(monkeypatch, capsys):
    """A row fails if its feature returns too little."""
    monkeypatch.setattr(benchmark, "QUIET_S", 0)
    monkeypatch.setattr("tests.benchmarks.features.session._MAX_RUNS", 1)
    assert benchmark.main(["--sizes", str(benchmark.MIN_SIZE)]) == 0
    rows = [line.split() for line in capsys.readouterr().out.splitlines()[2:]]
    assert [row[0] for row in rows] == list(benchmark.BASELINES)
    assert all(float(row[4]) > 0 for row in rows)
