"""Runs a process's graceful shutdown actions, first at SIGTERM and then at exit.

Components that must shut down gracefully register here when they are built: a replica transfers its
leadership, a lease holder returns its lease. The worker calls `leave` at SIGTERM, while it still
serves requests, and `stop` at exit. From `leave` on the process is unready.
"""

import os
import threading
from collections.abc import Callable, Iterable
from typing import NoReturn

from emporium.core.ops.telemetry import logs

_log = logs.logger("lifecycle")


class Lifecycle:
    """Holds and runs the shutdown actions of one process."""

    def __init__(self) -> None:
        self._shutting_down = threading.Event()
        self._on_leave: list[Callable[[], object]] = []
        self._on_stop: list[Callable[[], object]] = []

    @property
    def shutting_down(self) -> bool:
        """Whether shutdown has begun. The process is then unready, but still serves requests."""
        return self._shutting_down.is_set()

    def on_leave(self, action: Callable[[], object]) -> None:
        """Register an action for SIGTERM. `leave` sets no timeout, so the action must limit its own
        duration."""
        self._on_leave.append(action)

    def on_stop(self, action: Callable[[], object]) -> None:
        """Register an action for exit. These actions run in reverse order of registration."""
        self._on_stop.append(action)

    def leave(self) -> None:
        """Run the SIGTERM actions, once. A failing action does not prevent the others."""
        if not self._shutting_down.is_set():
            self._shutting_down.set()
            self._do(self._on_leave)

    def stop(self) -> None:
        """Run the exit actions, once."""
        self._shutting_down.set()
        actions, self._on_stop = self._on_stop, []
        self._do(reversed(actions))

    @staticmethod
    def _do(actions: Iterable[Callable[[], object]]) -> None:
        for action in actions:
            try:
                action()
            except Exception:  # noqa: BLE001 (logged)
                _log.exception("a shutdown handler failed")


PROCESS = Lifecycle()
"""The shutdown actions of this process."""


def leave_at_once(sentence: str, exit_code: int) -> NoReturn:
    """Log the reason in one line and end this process at once, without a graceful shutdown
    (PROTOCOL 5.3). The exit code makes the gunicorn master exit too."""
    _log.critical(sentence)
    os._exit(exit_code)
