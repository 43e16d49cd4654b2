"""`emporium demo` ends by itself with a verdict, also without a terminal, and leaves no process
behind."""

import json
import os
import signal
import subprocess
import sys
import uuid
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import psutil
import pytest

from emporium.cli import main as cli
from emporium.cli.commands.lab import demo
from emporium.lab.cluster.local import LocalCluster
from emporium.local import forks
from emporium.local.launcher import Launcher
from emporium.local.readiness import wait_until_answers
from tests.support.processes.up_process import SERVICES
from tests.support.waiting import eventually

pytestmark = pytest.mark.full

START_S = 60.0
MARK = "DEMO_UNDER_TEST"


def marked(mark: str) -> list[int]:
    """The living processes that have the mark in their environment."""
    found = psutil.process_iter(["environ"])
    return [each.pid for each in found if (each.info["environ"] or {}).get(MARK) == mark]


@pytest.fixture
def mark() -> Iterator[str]:
    """A mark for the demo's processes; all processes with it are killed at the end."""
    name = uuid.uuid4().hex
    yield name
    for pid in marked(name):
        os.kill(pid, signal.SIGKILL)


def start(mark: str, output: Path) -> subprocess.Popen[str]:
    """Start the demo without a terminal."""
    return subprocess.Popen(
        [sys.executable, "-m", "emporium", "demo", "--output", str(output)],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        env=os.environ | {"PYTHONPATH": str(SERVICES), MARK: mark},
        start_new_session=True,
    )


def test_demo(mark, monkeypatch, tmp_path, capsys):
    """The demo passes and cleans up. It waits for failback before it kills the primary."""
    monkeypatch.setenv(MARK, mark)
    monkeypatch.setattr(demo, "OPTIONS", replace(demo.OPTIONS, purchases=60, before=20, during=20))
    smallest = "catalog-0"
    start_all = Launcher.start_all

    def start_all_and_one_again(launcher: Launcher, **options) -> None:
        start_all(launcher, **options)
        replicas = LocalCluster(launcher).replicas
        wait_until_answers(launcher, START_S)
        assert marked(mark)
        launcher.kill(smallest)
        eventually(
            lambda: any(each.leading and each.name != smallest for each in replicas("catalog")),
            "another replica leads",
            timeout_s=START_S,
        )
        launcher.start(smallest)

    monkeypatch.setattr(Launcher, "start_all", start_all_and_one_again)
    code = cli.main(["demo", "--output", str(tmp_path)])
    text = capsys.readouterr().out
    assert code == 0, text
    assert f"kill -9 {smallest}" in text
    assert "\x1b" not in text
    forks.close_servers()  # as at the end of the program
    assert marked(mark) == []
    report = json.loads((tmp_path / "demo" / "demo.json").read_text())
    assert report["passed"] is True
    figures = report["results"][0]["figures"]
    assert all(
        figures[name] > 0 for name in ("gap_ms", "longest_gap_s", "purchases", "cached reads")
    )


def test_an_interrupted_demo_leaves_nothing(mark: str, tmp_path: Path) -> None:
    """SIGTERM during the start stops every process that was started."""
    with start(mark, tmp_path) as process:
        eventually(lambda: len(marked(mark)) > 5, "its processes start", timeout_s=60.0)
        process.send_signal(signal.SIGTERM)
        text, _ = process.communicate(timeout=60.0)
    assert process.returncode == 130, text
    eventually(lambda: marked(mark) == [], "every process has ended")
