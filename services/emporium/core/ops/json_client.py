"""Sends small requests with http.client, which takes a tenth of the CPU time of `requests`."""

import json
import ssl
import weakref
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager, suppress
from http.client import HTTPConnection, HTTPException
from typing import Any

from emporium.core.ops.config.setting_kinds import Address
from emporium.core.ops.errors import NotServing

JsonResponse = tuple[int, dict[str, Any]]
"""A response's status and its JSON object, or {} for other JSON."""


def get_body(
    host: str, port: int, path: str, timeout_s: float, token: str = ""
) -> tuple[int, bytes]:
    """Send a GET request, and return the status and body, or (0, b"") if there is no response."""
    connection = HTTPConnection(host, port, timeout=timeout_s)
    with closing(connection), suppress(OSError, HTTPException):
        return _exchange(connection, "GET", path, token)
    return 0, b""


def ask_json(
    address: Address,
    method: str,
    path: str,
    token: str,
    timeout_s: float,
    content: Mapping[str, object] | None = None,
) -> JsonResponse:
    """Send a request on a new connection. Raises NotServing."""
    connection = HTTPConnection(address.host, address.port, timeout=timeout_s)
    with closing(connection), _as_not_serving(address):
        return _parsed(*_exchange(connection, method, path, token, content))


class ConnectionPool:
    """A thread-safe pool with at most one idle connection per server address."""

    def __init__(self, connect: Callable[[Address], HTTPConnection]) -> None:
        self._connect = connect
        self._idle = idle = dict[Address, HTTPConnection]()
        weakref.finalize(self, _close, idle)

    def get(self, address: Address, path: str, token: str) -> JsonResponse:
        """Send a GET request. Raises NotServing."""
        with _as_not_serving(address):
            if connection := self._idle.pop(address, None):
                # The server may have closed the idle connection; if so, open a new one below.
                with suppress(ConnectionError, ssl.SSLError):
                    return self._get(address, connection, path, token)
            return self._get(address, self._connect(address), path, token)

    def _get(
        self, address: Address, connection: HTTPConnection, path: str, token: str
    ) -> JsonResponse:
        with ExitStack() as cleanup:
            cleanup.callback(connection.close)
            response = _parsed(*_exchange(connection, "GET", path, token))
            if connection.sock and self._idle.setdefault(address, connection) is connection:
                cleanup.pop_all()
            return response


def _close(idle: dict[Address, HTTPConnection]) -> None:
    for connection in list(idle.values()):
        connection.close()


def _exchange(
    connection: HTTPConnection,
    method: str,
    path: str,
    token: str,
    content: Mapping[str, object] | None = None,
) -> tuple[int, bytes]:
    body = None if content is None else json.dumps(dict(content))
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    if body is not None:
        headers["Content-Type"] = "application/json"
    connection.request(method, path, body, headers)
    response = connection.getresponse()
    return response.status, response.read()


def _parsed(status: int, body: bytes) -> JsonResponse:
    found = json.loads(body)
    return status, found if isinstance(found, dict) else {}


@contextmanager
def _as_not_serving(address: Address) -> Iterator[None]:
    try:
        yield
    except (OSError, HTTPException, ValueError) as error:
        raise NotServing(f"The request to {address} failed: {error}") from None
