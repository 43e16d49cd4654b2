"""Accepts public connections, within the process's share of file descriptors.

The event loop's own server accepts without a limit, and resets waiting clients when descriptors run
out. This listener leaves such clients in the kernel's backlog.
"""

import asyncio
import contextlib
import socket
from collections.abc import Callable
from typing import Any, Final

from emporium.core.http.overload.lanes import Lane
from emporium.core.http.server.connection_table import ConnectionTable
from emporium.core.ops import descriptors
from emporium.core.ops.telemetry import logs

ACCEPTS_PER_ITERATION: Final = 32
MAX_WAITING_HANDSHAKES: Final = 64
_log = logs.logger("worker")


class Listener:
    """A listening socket on the running event loop."""

    def __init__(
        self,
        sock: socket.socket,
        table: ConnectionTable,
        max_connections: int,
        protocol: Callable[[], asyncio.Protocol],
        handshakes: Lane[Any] | None = None,
    ) -> None:
        """Start accepting. Each connection from `protocol` adds itself to `table`. `handshakes` is
        the queue of waiting TLS handshakes, or None for plain HTTP."""
        self._loop = asyncio.get_running_loop()
        self._socket, self._table, self._max_connections = sock, table, max_connections
        self._protocol, self._handshakes = protocol, handshakes
        self._connecting: set[asyncio.Task[None]] = set()
        self._closed = False
        sock.settimeout(0)
        self._resume()

    def close(self) -> None:
        """Refuse further connections."""
        self._closed = True
        self._loop.remove_reader(self._socket.fileno())
        self._socket.close()

    def discard_backlog(self) -> None:
        """Close the connections that wait to be accepted."""
        with contextlib.suppress(OSError):
            for _ in range(descriptors.USEFUL):  # more than the backlog holds
                self._socket.accept()[0].close()

    def _resume(self) -> None:
        if not self._closed:
            self._loop.add_reader(self._socket.fileno(), self._accept)

    def _pause(self) -> None:
        self._loop.remove_reader(self._socket.fileno())
        self._loop.call_later(descriptors.REST_MS / 1000, self._resume)

    def _room(self) -> int:
        fit = self._table.room(secure=self._handshakes is not None)
        return min(self._max_connections - len(self._table), fit) - len(self._connecting)

    def _accept(self) -> None:
        if self._handshakes and self._handshakes.waiting >= MAX_WAITING_HANDSHAKES:
            self._pause()
            return
        while (room := self._room()) <= 0:
            if self._connecting:
                return
            if not self._table.make_room():
                self._pause()
                return
        for _ in range(min(room, ACCEPTS_PER_ITERATION)):
            try:
                client, _ = self._socket.accept()
            except OSError as error:
                if error.errno not in descriptors.PASSING and not self._table.make_room():
                    message = "temporarily unable to accept connections"
                    _log.warning(message, extra=logs.fields(error=error))
                    self._pause()
                return
            task = self._loop.create_task(self._connect(client, self._protocol()))
            self._connecting.add(task)
            task.add_done_callback(self._connecting.discard)

    async def _connect(self, client: socket.socket, protocol: asyncio.Protocol) -> None:
        try:
            await self._loop.connect_accepted_socket(lambda: protocol, client)
        except OSError:  # the client has already left
            client.close()
