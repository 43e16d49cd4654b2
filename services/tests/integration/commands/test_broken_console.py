"""`up` keeps supervising when its output fails."""

import contextlib
import os
import signal
import subprocess
import sys

import pytest

from emporium.cli.shared.console import Console
from emporium.cli.up.lossy_output import MAX_WAITING, lossy_output
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from tests.support.processes.up_process import READY, SERVICES, WITH_STAND_IN, config_text
from tests.support.sampling import sampled
from tests.support.waiting import eventually


@pytest.mark.full
@pytest.mark.parametrize("connect", sampled([os.pipe, os.openpty]))
def test_up_restarts_a_process_after_its_reader_has_gone(tmp_path, connect):
    """It also stops normally."""
    config, folder = tmp_path / "config", StoreFolder(tmp_path / "data")
    config.write_text(config_text({"frontend": 1, "catalog": 1, "order": 1}))
    reader, writer = connect()
    words = ["up", "--data", folder.root, "--config", config]
    with subprocess.Popen(
        [sys.executable, "-c", WITH_STAND_IN.format(words=()), *words],
        stdout=writer,
        stderr=writer,
        env=os.environ | {"PYTHONPATH": str(SERVICES)},
    ) as up:
        try:
            os.close(writer)
            with os.fdopen(reader) as lines:
                assert any(READY in line for line in lines)
            launcher = Launcher.running(folder)
            first = launcher.key("order-0")
            os.killpg(first.pid, signal.SIGKILL)
            eventually(lambda: launcher.keys().get("order-0") != first, "a restart or the end")
            assert launcher.state("order-0") == "up"
        finally:
            up.terminate()
    assert up.returncode == 0


def test_a_reader_that_stalls_blocks_nobody():
    """The output that does not fit is dropped, and the reader is told."""
    reader, writer = os.pipe()
    with os.fdopen(writer, "w") as stream, lossy_output(console := Console(stream)):
        for _ in range(2 * MAX_WAITING):
            console.line("x" * 2_000)
        with os.fdopen(reader) as lines:
            assert any(not line.startswith("x") for line in lines)


def test_output_resumes_after_an_error(tmp_path):
    """Standard error is guarded too."""
    path = tmp_path / "output"
    with (
        path.open("w", encoding="ascii") as stream,
        contextlib.redirect_stderr(stream),
        lossy_output(Console()),
    ):
        sys.stderr.write("é\n")
        sys.stderr.write("next\n")
    assert path.read_text().endswith("\nnext\n")
