"""`make profile` draws the flame graphs of a store, and compares two runs."""

import re
import shutil
import subprocess
import sys

import pytest


def profile(directory, *arguments):
    """Run the command of `make profile`."""
    command = [sys.executable, "-m", "emporium.lab.bench.flame_graphs", *arguments]
    return subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    "arguments",
    [("--clients", "0", "--baseline", "no-such-run"), ("--clients", "-1")],
)
def test_a_bad_argument_is_named(tmp_path, arguments):
    """Nothing is started or written."""
    done = profile(tmp_path, *arguments)
    assert done.returncode
    assert arguments[-1] in done.stderr
    assert "Traceback" not in done.stderr
    assert not [*tmp_path.iterdir()]


@pytest.mark.release
@pytest.mark.skipif(not shutil.which("wrk"), reason="requires wrk")
def test_checkouts_at_a_limited_rate_are_drawn_and_compared(tmp_path):
    """The load creates its own items, and each graph has the functions of its role."""
    load = ("--workload=checkout", "--clients=4", "--rate=50", "--seconds=3")
    for options in (["--output=before"], ["--baseline=before"]):
        done = profile(tmp_path, *load, *options)
        assert done.returncode == 0, done.stderr
        rate, failed = re.findall(r"(\d+) orders/s.* (\d+) failed", done.stderr)[-1]
        assert 0 < int(rate) <= 50 and not int(failed)
        graphs = {name: (tmp_path / name).read_text() for name in done.stdout.split()}
        assert len(graphs) == 3
        for name, graph in graphs.items():
            assert f"roles/{name.removesuffix('.html').rpartition('-')[2]}/" in graph
