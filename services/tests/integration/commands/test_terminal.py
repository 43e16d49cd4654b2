"""The command in an interpreter without UTF-8, and interrupted during its imports."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest


@pytest.mark.parametrize(
    "environment",
    [
        {"PYTHONIOENCODING": "ascii"},
        {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"},
    ],
)
def test_an_interpreter_without_utf_8_prints_other_characters(
    environment: dict[str, str], tmp_path: Path
) -> None:
    """The encoding comes from the environment of a process of its own."""
    (tmp_path / "items.csv").write_text("name,price,stock\nCafé…,1,1\n", "utf-8")
    inherited = {k: v for k, v in os.environ.items() if not k.startswith(("PYTHON", "LC_"))}
    done = subprocess.run(
        [sys.executable, "-m", "emporium", "check-items", "items.csv"],
        cwd=tmp_path,
        env=inherited | environment,
        capture_output=True,
        check=False,
        timeout=60,
    )
    assert done.returncode == 0, done.stderr
    assert rb"Caf\xe9..." in done.stdout


INTERRUPTED = """
import os, signal, sys
signal.signal(signal.SIGINT, signal.default_int_handler)  # it may be ignored here
class Moment:
    def find_spec(self, name, path, target=None):
        if name == "emporium.cli.main":
            os.kill(os.getpid(), signal.SIGINT)
from emporium.__main__ import main
sys.meta_path.insert(0, Moment())
sys.exit(main())
"""


def test_an_interrupt_during_the_imports_prints_nothing(tmp_path: Path) -> None:
    """The process ends by the signal, without a traceback."""
    done = subprocess.run(
        [sys.executable, "-c", INTERRUPTED, "status"],
        cwd=tmp_path,
        env=os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)},
        capture_output=True,
        check=False,
        timeout=60,
    )
    assert (done.returncode, done.stdout, done.stderr) == (-signal.SIGINT, b"", b"")
