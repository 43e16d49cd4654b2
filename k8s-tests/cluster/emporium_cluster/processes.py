"""Runs programs with a deadline, starts daemons, and waits for conditions."""

import shutil
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from emporium_tools import programs
from emporium_tools.errors import ToolError

POLL_S = 0.1
SPAWN_S = 30
# Variables such as proxies are for the user's programs, not for the nodes'.
PLAIN_ENVIRONMENT = {
    "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    "HOME": "/nonexistent",
    "LANG": "C.UTF-8",
}
# The shell joins the cgroup before it starts the program, which setsid detaches from this process.
JOIN = 'echo $$ > "$0" && exec setsid --fork "$@"'


def run(
    command: Sequence[str | Path],
    deadline_s: float = 30,
    *,
    cwd: Path | None = None,
    env: Mapping[str, str] | None = None,
    stdin: str = "",
    show: bool = False,
) -> str:
    """Run a program to its end. Returns its standard output, or "" with `show`, which prints it at
    once.

    Raises ToolError when it fails or doesn't end in time; it and its children have ended then.
    """
    plain = PLAIN_ENVIRONMENT if env is None else env
    program = shutil.which(command[0], path=plain.get("PATH", PLAIN_ENVIRONMENT["PATH"]))
    if program is None:
        raise ToolError(f"{command[0]} is not installed", "run `make cluster-packages`")
    words = [program, *command[1:]]
    output = programs.run(
        words, deadline_s, cwd=cwd, env=plain, stdin=stdin.encode(), show_all=show
    )
    return output.decode()


def succeeds(command: Sequence[str | Path], deadline_s: float = 30) -> bool:
    """Whether the program ends in time with exit code 0."""
    try:
        run(command, deadline_s)
    except ToolError:
        return False
    return True


def spawn(
    command: Sequence[str | Path],
    register: Path,
    log: Path,
    env: Mapping[str, str] | None = None,
) -> None:
    """Start a program that outlives this one, in the cgroup whose cgroup.procs is `register`.

    Raises ToolError when it can't be registered; it isn't started then.
    """
    with log.open("ab") as output:
        done = subprocess.run(  # the shell forks and ends at once
            ["/bin/sh", "-c", JOIN, str(register), *(str(word) for word in command)],
            check=False,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            env={**PLAIN_ENVIRONMENT, **(env or {})},
            cwd="/",
            timeout=SPAWN_S,
        )
    if done.returncode != 0:
        last = programs.tail(log.read_text("utf-8", "replace"))
        raise ToolError(f"failed to start {programs.shown([str(word) for word in command])}{last}")


def wait_for(
    what: str,
    deadline_s: float,
    condition: Callable[[], object],
    log: Path,
    alive: Callable[[], object] = lambda: True,
) -> None:
    """Poll until the condition is true. Raises ToolError with the end of `log` at the deadline, or
    when `alive` is false."""
    end = time.monotonic() + deadline_s
    while not condition():
        passed = time.monotonic() > end
        if passed or not alive():
            last = programs.tail(log.read_text("utf-8", "replace")) if log.is_file() else ""
            reason = f"timed out after {deadline_s:g} s" if passed else "the process exited"
            raise ToolError(f"{reason} while waiting for {what}{last}")
        time.sleep(POLL_S)
