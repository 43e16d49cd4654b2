"""How a benchmark stops its child processes."""

import subprocess

from emporium.lab.bench import children


def test_a_child_that_ignores_sigterm_is_killed_with_its_workers(monkeypatch):
    monkeypatch.setattr(children, "STOP_S", 0.01)
    server = "trap '' TERM; sleep 30 & echo started >&2; wait"
    with children.running(["sh", "-c", server], stderr=subprocess.PIPE) as process:
        assert process.stderr.readline() == b"started\n"
    # The worker shares the pipe, which stays open as long as it runs.
    assert process.communicate(timeout=10) == (None, b"")
