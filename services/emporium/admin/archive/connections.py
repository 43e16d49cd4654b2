"""Keeps the archiver's HTTPS connections open, since a handshake costs as much as several polls."""

from __future__ import annotations

import contextlib
import ssl
import weakref
from http.client import HTTPException, HTTPSConnection
from typing import Any

from emporium.admin.public_ports import PublicPorts
from emporium.client._transports.tls import handshake, verifying_context
from emporium.core.ops.config.setting_kinds import Address
from emporium.core.ops.errors import NotServing
from emporium.core.ops.json_exchange import exchange_json
from emporium.core.ops.watched_files import WatchedFiles


class HttpsConnections:
    """A thread-safe pool with at most one idle connection per server address."""

    def __init__(self, ports: PublicPorts, timeout_s: float) -> None:
        """Raises ValueError for an unusable CA file."""
        self._offset, self._timeout_s = ports.offset, timeout_s
        self._ca = WatchedFiles("CA", [ports.ca_file], lambda: verifying_context(ports.ca_file))
        self._idle = idle = dict[Address, HTTPSConnection]()
        weakref.finalize(self, _close, idle)

    def get(self, public: Address, path: str, token: str) -> tuple[int, dict[str, Any]]:
        """Send a GET request to the HTTPS port of the process at `public`, and return the
        response's status and JSON body. Raises NotServing."""
        address = public.shifted(self._offset)
        try:
            if connection := self._idle.pop(address, None):
                # The server may have closed the idle connection; if so, open a new one below.
                with contextlib.suppress(ConnectionError, ssl.SSLError):
                    return self._exchange(address, connection, path, token)
            context = self._ca.refresh()
            connection = HTTPSConnection(str(address), timeout=self._timeout_s, context=context)
            with handshake():
                connection.connect()
            return self._exchange(address, connection, path, token)
        except (OSError, HTTPException, ValueError) as error:
            raise NotServing(f"The request to {address} failed: {error}") from None

    def _exchange(
        self, address: Address, connection: HTTPSConnection, path: str, token: str
    ) -> tuple[int, dict[str, Any]]:
        with contextlib.ExitStack() as closing:
            closing.callback(connection.close)
            response = exchange_json(connection, "GET", path, token)
            if connection.sock and self._idle.setdefault(address, connection) is connection:
                closing.pop_all()
            return response


def _close(idle: dict[Address, HTTPSConnection]) -> None:
    for connection in list(idle.values()):
        connection.close()
