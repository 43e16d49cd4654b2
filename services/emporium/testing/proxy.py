"""A TCP proxy that can close a connection instead of relaying the response to a write."""

import selectors
import socket
import socketserver
import threading
from contextlib import suppress
from dataclasses import dataclass
from typing import Final

import httptools

_CHUNK_BYTES: Final = 65_536


@dataclass
class Loss:
    """Lose up to `limit` responses to writes whose path ends with `path`."""

    limit: int | None
    path: str
    lost: int = 0


class Proxy(socketserver.ThreadingTCPServer):
    """Relays connections from a free port to the frontend. A connection ends when the client or the
    frontend closes it."""

    daemon_threads = True
    request_queue_size = socket.SOMAXCONN

    def __init__(self, host: str, frontend_port: int) -> None:
        super().__init__((host, 0), _Relay)
        self.url = f"http://{host}:{self.server_address[1]}"
        self.frontend = host, frontend_port
        self.losses: dict[object, Loss] = {}
        self._mutex = threading.Lock()

    def loses(self, path: str) -> bool:
        """Whether to drop the response to a write at this path. Counts each dropped response."""
        with self._mutex:
            for loss in self.losses.copy().values():
                if path.endswith(loss.path) and loss.lost != loss.limit:
                    loss.lost += 1
                    return True
        return False


class _Relay(socketserver.BaseRequestHandler):
    server: Proxy

    def handle(self) -> None:
        self._parser = httptools.HttpRequestParser(self)
        self._url = b""
        self._write = ""  # the path of the write that awaits its response
        with (
            suppress(OSError),
            socket.create_connection(self.server.frontend) as frontend,
            selectors.PollSelector() as selector,
        ):
            for each in self.request, frontend:
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            selector.register(self.request, selectors.EVENT_READ, self._relay_request)
            selector.register(frontend, selectors.EVENT_READ, self._relay_response)
            while all(key.data(frontend) for key, _ in selector.select()):
                pass

    def _relay_request(self, frontend: socket.socket) -> bool:
        data = self.request.recv(_CHUNK_BYTES)
        # Rejecting a malformed request is left to the frontend.
        with suppress(httptools.HttpParserError, httptools.HttpParserUpgrade):
            self._parser.feed_data(data)
        frontend.sendall(data)
        return bool(data)

    def _relay_response(self, frontend: socket.socket) -> bool:
        data = frontend.recv(_CHUNK_BYTES)
        if self._write and data.removeprefix(b"HTTP/1.1 100 Continue\r\n\r\n"):
            if self.server.loses(self._write):
                return False
            self._write = ""
        self.request.sendall(data)
        return bool(data)

    def on_url(self, part: bytes) -> None:
        self._url += part

    def on_message_complete(self) -> None:
        if self._parser.get_method() not in {b"GET", b"HEAD", b"OPTIONS"}:
            self._write = self._url.partition(b"?")[0].decode("latin-1")
        self._url = b""
