"""The minimal HTTP/1.1 client of the fast load generator. It does not decode response bodies."""

import os
import re
import socket
import time
from selectors import EVENT_READ, EVENT_WRITE
from typing import Any, Final, NamedTuple

from emporium.lab.workload import event_loop
from emporium.lab.workload.event_loop import Steps

LoadRequest = tuple[str, str, bytes | None, dict[str, str]]
"""An HTTP request, as its method, path, body and headers."""

READ_BYTES: Final = 64 * 1024
_STATUS: Final = re.compile(rb"HTTP/1\.([01]) (\d{3})")
_LENGTH: Final = re.compile(rb"\r\ncontent-length: *(\d+)")
_CHUNKED: Final = re.compile(rb"\r\ntransfer-encoding: *chunked")
_CHUNK: Final = re.compile(rb"([0-9a-fA-F]+)[^\r]*\r\n")
_CLOSE: Final = re.compile(rb"\r\nconnection: *close")
_RETRY: Final = re.compile(rb"\r\nretry-after: *(\d+)")
_WITHOUT_BODY: Final = (204, 304)


class LoadResponse(NamedTuple):
    """A complete response. Status 0 stands for a connection error or a timeout."""

    status: int
    headers: bytes = b""
    closes: bool = True

    def header(self, name: str) -> str:
        """The values of a header, joined with commas."""
        values = re.findall(rb"(?i)\r\n%b: *([^\r]*)" % name.encode(), self.headers)
        return b", ".join(values).decode("latin-1")

    @property
    def retry_after_s(self) -> float:
        """The `Retry-After` header in seconds, or 0 if it is absent."""
        found = _RETRY.search(self.headers.lower())
        return float(found[1]) if found else 0.0


def encode(request: LoadRequest, host: str) -> bytes:
    """Serialize a request in the HTTP/1.1 wire format."""
    method, path, body, headers = request
    text = f"{method} {path} HTTP/1.1\r\nHost: {host}\r\n"
    for name, value in headers.items():
        text += f"{name}: {value}\r\n"
    if body:
        text += f"Content-Length: {len(body)}\r\n"
    return text.encode() + b"\r\n" + (body or b"")


def parse(received: bytes, *, ended: bool, method: str = "GET") -> LoadResponse | None:
    """Parse the bytes received so far. Returns None while the response is incomplete. `ended` says
    that the server closed the connection. Raises ConnectionError for a malformed or truncated
    response."""
    headers, separator, body = received.partition(b"\r\n\r\n")
    if separator:
        line = _STATUS.match(headers)
        if line is None:
            raise ConnectionError("the response is not HTTP/1.x")
        status, lower = int(line[2]), headers.lower()
        if status in _WITHOUT_BODY or method == "HEAD":
            complete = True
        elif length := _LENGTH.search(lower):
            complete = len(body) >= int(length[1])
        else:
            complete = _unchunked(body) is not None if _CHUNKED.search(lower) else ended
        if complete:
            closes = ended or line[1] == b"0" or _CLOSE.search(lower) is not None
            return LoadResponse(status, headers, closes)
    if ended:
        raise ConnectionResetError("the response is truncated")
    return None


def _unchunked(body: bytes) -> bytes | None:
    position, chunks = 0, list[bytes]()
    while chunk := _CHUNK.match(body, position):
        size = int(chunk[1], 16)
        if size == 0:
            return b"".join(chunks) if body.endswith(b"\r\n\r\n") else None
        chunks.append(body[chunk.end() : chunk.end() + size])
        position = min(chunk.end() + size + len(b"\r\n"), len(body))
    return None


class LoadConnection:
    """A keep-alive connection that reconnects on demand and never blocks the event loop."""

    def __init__(self, address: str, timeout_s: float, source: str = "") -> None:
        """`address` is host:port. `timeout_s` limits each wait for the server. `source` is the
        local address to connect from."""
        self.latency_ms = 0.0  # the duration of the last request
        self._received = b""  # the last response
        self._parsed = "", LoadResponse(0)  # the last method and response
        self._source = source
        self._address = address
        self._timeout_s = timeout_s
        self._resolved: list[Any] = []
        self._socket: socket.socket | None = None

    def connect(self) -> Steps[socket.socket]:
        """Connect unless connected, trying each address of the host. Raises OSError."""
        if self._socket is not None:
            return self._socket
        if not self._resolved:  # only once, because name resolution blocks
            port = re.search(r":(\d+)$", self._address)
            host = self._address[: port.start() if port else None].strip("[]")
            self._resolved = socket.getaddrinfo(
                host, port[1] if port else 80, 0, socket.SOCK_STREAM
            )
        failure = OSError()
        for family, _, _, _, target in self._resolved:
            try:
                return (yield from self._open(family, target))
            except OSError as error:
                self.close()
                failure = error
        raise failure

    def _open(self, family: int, target: Any) -> Steps[socket.socket]:
        sock = self._socket = socket.socket(family)
        sock.settimeout(0)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self._source:
            sock.bind((self._source, 0))
        try:
            sock.connect(target)
        except BlockingIOError:
            yield sock, EVENT_WRITE, time.monotonic() + self._timeout_s
        if code := sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            raise OSError(code, os.strerror(code))
        return sock

    def exchange(self, request: LoadRequest) -> Steps[LoadResponse]:
        """Send a request and read the whole response. The latency includes any reconnection."""
        unsent, received, response = encode(request, self._address), b"", None
        began = time.perf_counter()
        try:
            sock = self._socket or (yield from self.connect())
            while unsent := unsent[sock.send(unsent) :]:
                yield sock, EVENT_WRITE, time.monotonic() + self._timeout_s
            while response is None:
                yield sock, EVENT_READ, time.monotonic() + self._timeout_s
                data = sock.recv(READ_BYTES)
                received += data
                # Skip parsing if the bytes equal the previous response, as is usual for cache hits.
                method, response = self._parsed
                if received != self._received or method != request[0] or response.closes:
                    response = parse(received, ended=not data, method=request[0])
        except OSError:
            response = LoadResponse(0)
        self.latency_ms = round((time.perf_counter() - began) * 1000, 4)
        self._received, self._parsed = received, (request[0], response)
        if response.closes:
            self.close()
        return response

    def body(self) -> bytes:
        """The body of the last response."""
        headers, _, body = self._received.partition(b"\r\n\r\n")
        return (_unchunked(body) or b"") if _CHUNKED.search(headers.lower()) else body

    def send(self, request: LoadRequest, header: str = "Server-Timing") -> tuple[int, str]:
        """Send a request and block until its response. Returns the status and `header`'s value."""
        response = LoadResponse(0)

        def client() -> Steps[None]:
            nonlocal response
            response = yield from self.exchange(request)

        event_loop.run([client()])
        return response.status, response.header(header)

    def close(self) -> None:
        """Close the socket, if any."""
        if self._socket is not None:
            self._socket.close()
            self._socket = None
