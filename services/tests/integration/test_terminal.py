"""The commands on terminals without UTF-8, and with arguments that aren't UTF-8."""

from __future__ import annotations

import io
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from emporium.cli import main as cli
from emporium.ops import terminal

COMMANDS = [
    (),
    *(("--help",), ("scenarios", "--list"), ("bench", "--help"), ("evaluate", "--help")),
    *(
        (name, "--help")
        for name in (
            *("up", "status", "down", "kill", "start", "pause", "resume", "logs", "verify"),
            *("backup", "restore", "demo", "scenarios", "kill-loop"),
        )
    ),
    ("group", "force-new", "--help"),
    ("pods", "place", "--help"),
    ("status", "--data", "東京…"),
    ("status", "--data", os.fsdecode(b"\xff")),
    ("up", "--items", os.fsdecode(b"no\xffwhere"), "--data", "d"),
]
ENCODINGS = ("ascii", "latin-1", "cp437", "utf-8")


@pytest.mark.parametrize("encoding", ENCODINGS)
@pytest.mark.parametrize("words", COMMANDS, ids=lambda words: ascii(" ".join(words)))
def test_every_command_prints_on_every_terminal(
    words: tuple[str, ...], encoding: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Every encoding gets some output and no traceback."""
    raw = io.BytesIO()
    monkeypatch.chdir(tmp_path)
    for name in ("stdout", "stderr"):
        monkeypatch.setattr(sys, name, io.TextIOWrapper(raw, encoding, write_through=True))
    try:
        code = cli.main(words)
    except SystemExit as end:  # argparse's, after --help
        code = end.code if isinstance(end.code, int) else 99
    assert raw.getvalue()
    good = words[-1:] in (("--help",), ("--list",))
    assert code == (0 if good else 1 if words else 2)


@pytest.mark.parametrize(
    "environment",
    [
        {"PYTHONIOENCODING": "ascii"},
        {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"},
    ],
)
def test_an_interpreter_without_utf_8_prints_the_help(
    environment: dict[str, str], tmp_path: Path
) -> None:
    """The encoding comes from the environment of a process of its own."""
    inherited = {k: v for k, v in os.environ.items() if not k.startswith(("PYTHON", "LC_"))}
    done = subprocess.run(
        [sys.executable, "-m", "emporium", "client", "--help"],
        cwd=tmp_path,
        env=inherited | environment,
        capture_output=True,
        check=False,
        timeout=60,
    )
    assert (done.returncode, done.stderr) == (0, b"")
    assert b"HOST:PORT,..." in b" ".join(done.stdout.split())


INTERRUPTED = """
import os, signal, sys
signal.signal(signal.SIGINT, signal.default_int_handler)  # it may be ignored here
class Moment:
    def find_spec(self, name, path, target=None):
        if name == "emporium.cli.main":
            os.kill(os.getpid(), signal.SIGINT)
sys.meta_path.insert(0, Moment())
from emporium.__main__ import main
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


def test_special_characters_have_a_form_in_ascii(monkeypatch: pytest.MonkeyPatch) -> None:
    """Other characters, and bytes that aren't text, are shown by their numbers."""
    raw = io.BytesIO()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(raw, encoding="ascii"))
    terminal.show_everything()
    sys.stdout.write("Starting … a → b ≤ c ├─ 東\udcff\U0001fae9é\n")
    sys.stdout.flush()
    assert raw.getvalue() == (b"Starting ... a -> b <= c |- \\u6771\\udcff\\U0001fae9\\xe9\n")
