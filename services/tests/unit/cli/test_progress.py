"""Progress goes to standard error, on a terminal and in a log."""

import io
import os
import subprocess
import sys
import termios
import tty
from types import SimpleNamespace

import pytest

from emporium.cli.main import main
from emporium.cli.shared.console import Console
from emporium.core.ops import progress
from emporium.local.folder import StoreFolder
from tests.support.store_journals import logs_with, write_store

ERASE = "\r\x1b[K"


@pytest.fixture
def clock(monkeypatch):
    """The time that progress sees, in seconds."""
    clock = SimpleNamespace(now=0, now_ms=lambda: 1000 * clock.now)
    monkeypatch.setattr(progress, "SYSTEM", clock)
    return clock


def on_terminal(monkeypatch, run, term="xterm"):
    """What `run` writes to a terminal of 20 columns."""
    reader, writer = os.openpty()
    tty.setraw(writer)
    termios.tcsetwinsize(writer, (24, 20))
    with (
        os.fdopen(reader, "rb") as screen,
        os.fdopen(writer, "w", encoding="utf-8") as terminal,
        monkeypatch.context() as patch,
    ):
        patch.setenv("TERM", term)
        patch.setattr(sys, "stdout", terminal)
        patch.setattr(sys, "stderr", terminal)
        run()
        os.write(writer, b"END\n")
        text = ""
        while not text.endswith("END\n"):
            text += screen.readline().decode()
    return text.removesuffix("END\n")


def test_a_log_gets_occasional_lines(clock, capsys):
    """A short run is quiet, and a run of a day does not fill the log."""
    console = Console()
    for clock.now in range(86_400):
        console.progress(str(clock.now))
        console.progress("")
    out, err = capsys.readouterr()
    shown = [int(line.split()[-1]) for line in err.splitlines()]
    assert (out, shown[:3]) == ("", [5, 10, 15])
    assert len(shown) < 100


@pytest.mark.usefixtures("clock")
def test_kept_steps_are_never_skipped(capsys):
    """Only immediate repetitions are."""
    console = Console()
    for step in "aaba":
        console.progress(step, keep=True)
    assert [line[-1] for line in capsys.readouterr().err.splitlines()] == list("aba")


@pytest.mark.usefixtures("clock")
@pytest.mark.parametrize(("term", "shown"), [("xterm", ERASE + "x" * 19 + ERASE), ("dumb", "")])
def test_a_terminal_gets_one_line_that_any_output_erases(monkeypatch, term, shown):
    """The line never wraps, because only one row can be erased."""

    def run():
        Console().progress("x" * 50)
        Console(sys.stderr).line("warning")
        Console().line("result")

    assert on_terminal(monkeypatch, run, term) == f"{shown}warning\nresult\n"


def test_piped_output_gets_time_to_reach_the_terminal(monkeypatch, clock):
    """With `| tee`, it would otherwise be appended to the progress line."""

    def run():
        console = Console(io.StringIO())
        console.line("result")
        console.progress("early")
        clock.now = 1
        console.progress("late")
        console.progress("")

    assert on_terminal(monkeypatch, run) == f"{ERASE}late{ERASE}"


def test_an_interrupted_command_erases_its_progress(monkeypatch):
    """The shell's prompt starts on an empty line."""

    def interrupted(_arguments, console):
        console.progress("working")
        raise KeyboardInterrupt

    monkeypatch.setattr("emporium.cli.commands.maintenance.verify.verify_store", interrupted)
    assert on_terminal(monkeypatch, lambda: main(["verify"])).endswith(f"working{ERASE}")


@pytest.mark.parametrize("redirection", ["2>&-", "2</dev/null"])
def test_unwritable_progress_does_not_fail_a_command(redirection):
    """Nor does it change the exit status, as text left in a buffer would."""
    program = "from emporium.cli.shared.console import Console; Console().progress('x', keep=True)"
    subprocess.run(
        ["/bin/sh", "-c", f'"$0" -c "$1" {redirection}', sys.executable, program], check=True
    )


@pytest.mark.parametrize("line", ["backup file", "verify --all", "export tables"])
def test_only_long_data_commands_log_progress(line, clock, tmp_path, monkeypatch, capsys):
    """Standard output is the same either way."""
    monkeypatch.chdir(tmp_path)
    write_store(StoreFolder(tmp_path / "store"), logs_with(3))
    words = [*line.split(), "--data", "store"]
    assert main(words) == 0
    short = capsys.readouterr()
    clock.now_ms = iter(range(0, 10**9, 10_000)).__next__
    assert main(words) == 0
    long = capsys.readouterr()
    assert (short.err, short.out) == ("", long.out)
    assert long.err
    assert "\x1b" not in long.err
