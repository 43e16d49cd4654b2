"""Ctrl-C, SIGTERM and a closed terminal as one exception that runs through every `finally`.

So no process is left behind, wherever the program is. A few steps must not be cut in two (a process
that was started and isn't in the run file yet, a kill of everything): they are shielded, and the
exception is raised right after them.
"""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType

STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class _Shield:
    """The depth of shielded steps in the main thread, and whether a signal waits for their end."""

    def __init__(self) -> None:
        self.depth = 0
        self.signal_waits = False


_shield = _Shield()


def _interrupt(_number: int, _frame: FrameType | None) -> None:
    if _shield.depth:
        _shield.signal_waits = True
        return
    raise KeyboardInterrupt


@contextmanager
def stop_signals_interrupt() -> Iterator[None]:
    """Inside this context each stop signal raises KeyboardInterrupt in the main thread. SIGHUP
    stays ignored under `nohup`."""
    if threading.current_thread() is not threading.main_thread():
        yield  # only the main thread may set handlers
        return
    nohup = signal.getsignal(signal.SIGHUP) == signal.SIG_IGN
    handled = [number for number in STOP_SIGNALS if not (nohup and number == signal.SIGHUP)]
    before = {number: signal.signal(number, _interrupt) for number in handled}
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


@contextmanager
def shielded() -> Iterator[None]:
    """Inside this context a stop signal waits until the end. Use it for steps of milliseconds."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    _shield.depth += 1
    try:
        yield
    finally:
        _shield.depth -= 1
    if _shield.signal_waits and not _shield.depth:
        _shield.signal_waits = False
        raise KeyboardInterrupt
