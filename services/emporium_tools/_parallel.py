"""A thread pool whose programs end with it. Signals reach only the main thread."""

import contextlib
import os
import signal
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

_worker = threading.local()


@contextlib.contextmanager
def pool() -> Iterator[ThreadPoolExecutor]:
    """An error or an interrupt in the block kills the programs that the workers are running, and
    those that they start later."""
    children: list[subprocess.Popen[bytes]] = []
    ended = threading.Event()

    def begin() -> None:
        _worker.children, _worker.ended = children, ended

    with ThreadPoolExecutor(initializer=begin) as made:
        try:
            yield made
        except BaseException:
            made.shutdown(wait=False, cancel_futures=True)
            ended.set()
            for child in children:
                _kill(child)
            raise


def adopt(child: subprocess.Popen[bytes]) -> None:
    """Register a process group's leader with this thread's pool, if it has one."""
    if hasattr(_worker, "children"):
        _worker.children.append(child)
        if _worker.ended.is_set():
            _kill(child)


def _kill(child: subprocess.Popen[bytes]) -> None:
    if child.returncode is None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(child.pid, signal.SIGKILL)
