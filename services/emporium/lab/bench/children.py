"""Runs a benchmark's child processes, and waits for them."""

import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from typing import Any, Final

from emporium.local.errors import LocalError
from emporium.local.interrupts import shielded
from emporium.local.readiness import POLL_S

STOP_S: Final = 10.0


@contextmanager
def running(command: Sequence[str], **options: Any) -> Iterator[subprocess.Popen[bytes]]:
    """Run a command with `Popen`'s options. At the end it gets SIGTERM, and later SIGKILL."""
    with ExitStack() as stack:
        with shielded():
            process = subprocess.Popen(
                command,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                # Detach from the terminal, because gunicorn handles SIGHUP even under nohup.
                start_new_session=True,
                **options,
            )
            stack.callback(_stop, process)
        yield process


def _stop(process: subprocess.Popen[bytes]) -> None:
    process.terminate()
    try:
        process.wait(STOP_S)
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)  # with its workers
        process.wait()


def wait_until[T](
    result: Callable[[], T | None],
    timeout_s: float,
    error: LocalError,
    process: subprocess.Popen[bytes] | None = None,
) -> T:
    """Poll `result` until it is true. Raises `error` after the timeout, or once `process` ends."""
    deadline = time.monotonic() + timeout_s
    while not (found := result()):
        if time.monotonic() > deadline or (process and process.poll() is not None):
            raise error
        time.sleep(POLL_S)
    return found
