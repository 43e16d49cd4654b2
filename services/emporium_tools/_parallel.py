"""A thread pool whose programs end with it. Signals reach only the main thread."""

from __future__ import annotations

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
    """An error or an interrupt in the block kills the programs that the workers are running."""
    children: list[subprocess.Popen[bytes]] = []
    with ThreadPoolExecutor(initializer=setattr, initargs=(_worker, "children", children)) as made:
        try:
            yield made
        except BaseException:
            made.shutdown(wait=False, cancel_futures=True)
            for child in children:
                if child.returncode is None:
                    with contextlib.suppress(ProcessLookupError):
                        os.killpg(child.pid, signal.SIGKILL)
            raise


def adopt(child: subprocess.Popen[bytes]) -> None:
    """Register a process group's leader with this thread's pool, if it has one."""
    getattr(_worker, "children", []).append(child)
