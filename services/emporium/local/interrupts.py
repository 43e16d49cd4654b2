"""Turns SIGINT, SIGTERM and SIGHUP into KeyboardInterrupt, so that every `finally` block runs.

No child process is then left behind, wherever the program is interrupted. A few steps must not be
interrupted, such as starting a process and recording it in the run file, or killing all processes.
They run in `shielded`, which defers the exception until they finish.
"""

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType

STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class _Shield:
    """The main thread's nesting depth of `shielded` blocks, and whether a signal is pending."""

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
    """Defer stop signals until the block ends. Use it for steps that take milliseconds."""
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
