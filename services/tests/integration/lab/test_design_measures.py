"""`make designs` with real processes and few requests. No time is checked."""

import io
import os
import re
import signal
import subprocess
import sys
from base64 import b64decode
from functools import partial
from pathlib import Path

import psutil
import pytest

from emporium.cli.designs import steps, tests_step
from emporium.cli.designs.__main__ import run
from emporium.cli.designs.plan import Design
from emporium.cli.designs.sites import ThisMachine
from emporium.cli.designs.steps import Step
from emporium.cli.shared.console import Console
from tests.support.processes.up_process import SERVICES
from tests.support.waiting import eventually

pytestmark = [pytest.mark.release, pytest.mark.local]


def test_each_kind_of_step_passes_and_has_its_plots(tmp_path: Path, monkeypatch) -> None:
    """Every file that the report links to exists."""
    monkeypatch.setattr(steps, "CLIENTS", (2,))
    monkeypatch.setattr(steps, "KILLS", 2)
    bookstore = [
        Step("Tests", partial(tests_step.run, names=["race"])),
        Step("Response times", partial(steps.response_times, requests=8)),
    ]
    toy_store = [
        Step("Sweep", partial(steps.caching_and_failures, iterations=4)),
    ]
    designs = [Design("bookstore", bookstore), Design("toy-store", toy_store)]
    stream = io.StringIO()
    assert run(designs, tmp_path, Console(stream), ThisMachine()) == 0, stream.getvalue()
    files = re.findall('(?:src|href)="([^#]+?)"', (tmp_path / "report.html").read_text("utf-8"))
    assert [b"<svg" in b64decode(each.partition(",")[2]) for each in files] == [True] * 5


def test_ctrl_c_leaves_no_process(tmp_path: Path) -> None:
    """A terminal signals only the foreground process group, which the store is not part of."""
    command = [sys.executable, "-m", "emporium.cli.designs", "--output", str(tmp_path)]
    environment = os.environ | {"PYTHONPATH": str(SERVICES)}
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, text=True, env=environment, start_new_session=True
    ) as process:
        next(line for line in process.stdout if "search" in line)
        children = psutil.Process(process.pid).children(recursive=True)
        os.killpg(process.pid, signal.SIGINT)
        process.communicate()
    assert process.returncode == 130
    assert len(children) >= 3
    eventually(lambda: not any(map(is_alive, children)), "all processes have exited")
    assert "Verdict: NOT passed" in (tmp_path / "report.md").read_text("utf-8")


def is_alive(process: psutil.Process) -> bool:
    """Whether a process exists and is not a zombie."""
    try:
        return process.status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False
