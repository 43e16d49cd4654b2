"""The gunicorn worker of every role: an event loop, with limits and a graceful shutdown.

At SIGTERM, a replica must first transfer its leadership, and a frontend must stay open until the
load balancer has seen it unready (PROTOCOL 5.3). So SIGTERM starts that work in a thread, which
then stops the loop.
"""

import asyncio
import os
import signal
import socket
import threading
from collections.abc import Callable
from functools import partial
from typing import Any, ClassVar, Final

import uvloop
from gunicorn.workers.base import Worker

from emporium.core.http.overload.lanes import Lane
from emporium.core.http.process.parent_death import die_with_parent
from emporium.core.http.server.connection import ClientConnection
from emporium.core.http.server.connection_table import ConnectionTable, Timeouts
from emporium.core.http.server.dispatcher import Dispatcher, Responder
from emporium.core.http.server.https import HttpsConnection
from emporium.core.http.server.listener import Listener
from emporium.core.http.web import request_log
from emporium.core.http.web.loop_routes import ENDS_DRAIN, ON_LOOP_START
from emporium.core.ops import certificate_files, coroutines
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.coroutines import Wakeup
from emporium.core.ops.errors import FatalError
from emporium.core.ops.lifecycle import PROCESS, leave_at_once
from emporium.core.ops.telemetry import logs

DRAIN_MS: Final = 3_000.0
"""How long a frontend stays open after SIGTERM, unless it loses all replicas."""
_DRAIN_POLL_MS: Final = 50.0
TICK_S: Final = 0.25
_IDLE_TICK_S: Final = 1.0  # without connections

_log = logs.logger("worker")


def _listen(sock: socket.socket, worker: AsgiWorker, dispatcher: Dispatcher) -> Listener:
    listener = partial(Listener, sock, dispatcher.table, worker.cfg.worker_connections)
    found = worker.app.found
    if not found.https_cert_file or sock.getsockname()[1] != found.https_port:
        return listener(partial(ClientConnection, dispatcher))
    lane = Lane(dispatcher.loop, HttpsConnection.shake_hands)
    return listener(partial(HttpsConnection, dispatcher, worker.app.certificate, lane), lane)


async def _serve(worker: AsgiWorker, responder: Responder) -> None:
    """Serve until the worker stops, then finish the open requests. gunicorn's master kills the
    worker after `graceful_timeout`."""
    loop, table = asyncio.get_running_loop(), ConnectionTable(worker.timeouts)
    coroutines.use_loop(loop)
    if started := getattr(worker.wsgi, "extensions", {}).get(ON_LOOP_START):
        started(loop)
    dispatcher = Dispatcher(responder, loop, table, worker.app.found.max_body_bytes)
    listeners = [_listen(each.sock, worker, dispatcher) for each in worker.sockets]
    dispatcher.on_stall = [each.discard_backlog for each in listeners]
    while worker.alive and worker.ppid == os.getppid():
        dispatcher.tick()
        certificate_files.refresh()
        worker.stopped = Wakeup()
        if worker.alive:
            await worker.stopped.wait(1000 * (TICK_S if len(table) else _IDLE_TICK_S))
    for listener in listeners:
        listener.close()
    table.stop()
    give_up = SYSTEM.now_ms() + 1000 * worker.cfg.graceful_timeout
    while len(table) and not worker.quitting and SYSTEM.now_ms() < give_up:
        dispatcher.tick()
        await asyncio.sleep(TICK_S)


class AsgiWorker(Worker):  # type: ignore[misc]
    """Serves a role's WSGI application: async routes on the event loop, and others in threads."""

    drain_ms: ClassVar[float] = 0.0
    timeouts: ClassVar[Timeouts] = Timeouts()
    quitting = False
    _leaving = _serving = False
    stopped: Wakeup | None = None
    _ends_drain: Callable[[], bool] = staticmethod(lambda: False)

    def init_process(self) -> None:
        """Initialize the forked worker: make it exit when gunicorn's master dies, then load the
        role's application and serve it."""
        die_with_parent()
        super().init_process()

    def init_signals(self) -> None:
        """Use gunicorn's handlers, and keep SIGHUP ignored under `nohup`."""
        if self.app.nohup:
            self.SIGNALS = [number for number in Worker.SIGNALS if number != signal.SIGHUP]
            signal.signal(signal.SIGHUP, signal.SIG_IGN)
        super().init_signals()

    def run(self) -> None:
        """Serve until stopped, then close everything."""
        try:
            responder = Responder(self.wsgi, self.cfg.threads, self.app.found.patience_ms)
        except RuntimeError as error:
            leave_at_once(f"cannot start {self.cfg.threads} threads: {error}", FatalError.exit_code)
        self._ends_drain = getattr(self.wsgi, "extensions", {}).get(ENDS_DRAIN, self._ends_drain)
        self._serving = True
        try:
            uvloop.run(_serve(self, responder))
        finally:
            coroutines.use_loop(None)
            request_log.flush()
            PROCESS.stop()

    def handle_exit(self, sig: int, frame: Any) -> None:  # noqa: ARG002
        """SIGTERM: shut down gracefully while still serving."""
        if not self._leaving:
            self._leaving = True
            try:
                threading.Thread(target=self._leave, name="leave", daemon=True).start()
            except RuntimeError:  # no thread is available
                self._stop()

    def handle_quit(self, sig: int, frame: Any) -> None:
        """SIGINT or SIGQUIT: stop without waiting for requests."""
        self.quitting = True
        self._stop()
        # The base class raises SystemExit. Skip that once the event loop runs, because the loop
        # would catch the exception inside a callback.
        if not self._serving:
            super().handle_quit(sig, frame)

    def _leave(self) -> None:
        until = SYSTEM.now_ms() + self.drain_ms
        _log.info("shutting down")
        PROCESS.leave()
        while SYSTEM.now_ms() < until and not self._ends_drain():
            SYSTEM.sleep_ms(_DRAIN_POLL_MS)
        self._stop()

    def _stop(self) -> None:
        self.alive = False
        if self.stopped is not None:
            self.stopped.set()


class FrontendAsgiWorker(AsgiWorker):
    """A frontend's worker, which keeps serving for `DRAIN_MS` after SIGTERM."""

    drain_ms = DRAIN_MS
