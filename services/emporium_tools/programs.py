"""Runs programs with a deadline; none outlives the call that started it."""

import contextlib
import os
import shlex
import signal
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import IO, Final

from emporium_tools._parallel import adopt
from emporium_tools.errors import DeadlineError, ProgramError, ToolError
from emporium_tools.signals import deferred

LAST_LINES: Final = 12
"""Lines of a program's output or a log that an error has."""
SHOWN_CHARACTERS: Final = 300
"""Characters of a line or a command that an error has."""

Words = Sequence[str | Path]


def run(
    command: Words,
    deadline_s: float,
    *,
    cwd: Path | None = None,
    env: Mapping[str, str] | None = None,
    stdin: bytes = b"",
    show: bool = False,
    show_all: bool = False,
) -> bytes:
    """Run a program to its end. Returns its output. `env` is its whole environment; None is this
    program's own. With `show` its standard error is printed at once; with `show_all` its output is,
    too, and isn't returned.

    Raises ProgramError when it fails, DeadlineError when it doesn't end in time, ToolError when it
    can't be started. After any error the program and its children have ended.
    """
    words = [str(word) for word in command]
    output = sys.stderr if show_all else subprocess.PIPE
    errors = None if show or show_all else subprocess.PIPE
    with started(words, cwd=cwd, env=env, stdout=output, stderr=errors) as child:
        try:
            out, err = child.communicate(stdin, deadline_s)
        except subprocess.TimeoutExpired:
            raise DeadlineError(f"timed out after {deadline_s:g} s: {shown(words)}") from None
    if child.returncode:
        text = ((out or b"") + (err or b"")).decode(errors="replace")
        raise ProgramError(
            f"command failed with status {child.returncode}: {shown(words)}{tail(text)}", text
        )
    return out or b""


@contextlib.contextmanager
def started(
    words: Sequence[str],
    *,
    cwd: Path | None = None,
    env: Mapping[str, str] | None = None,
    stdout: IO[str] | int,
    stderr: IO[str] | int | None,
) -> Iterator[subprocess.Popen[bytes]]:
    """A running program that leads a process group of its own, so that Ctrl-C reaches only this
    program, which may have faults to end. An error in the block, or an interrupt, kills the
    group."""
    with contextlib.ExitStack() as stack:
        with deferred():
            try:
                child = subprocess.Popen(
                    words,
                    cwd=cwd,
                    env=env,
                    stdin=subprocess.PIPE,
                    stdout=stdout,
                    stderr=stderr,
                    process_group=0,
                    # This rules out vfork, after which the child has no signal handlers, and would
                    # die of a Ctrl-C that arrives before it has left this process group.
                    user=os.geteuid(),
                )
            except FileNotFoundError as error:
                raise ToolError(f"{words[0]} is not installed") from error
            except OSError as error:
                raise ToolError(f"cannot run {words[0]}: {error.strerror}") from error
            adopt(child)
            stack.enter_context(child)
            stack.push(lambda kind, *_: end_group(child) if kind else None)
        yield child


def end_group(child: subprocess.Popen[bytes]) -> None:
    """Kill a child that leads its own process group, and wait for it."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(child.pid, signal.SIGKILL)
    child.wait()


def shown(words: Sequence[str]) -> str:
    """A command as a user would type it, with the program's name alone."""
    text = shlex.join([Path(words[0]).name, *words[1:]])
    return text if len(text) <= SHOWN_CHARACTERS else f"{text[:SHOWN_CHARACTERS]} ..."


def tail(text: str) -> str:
    """The last lines of a text, each indented on a line of its own."""
    lines = [f"    {line[:SHOWN_CHARACTERS]}" for line in text.splitlines() if line.strip()]
    return "".join(f"\n{line}" for line in lines[-LAST_LINES:])
