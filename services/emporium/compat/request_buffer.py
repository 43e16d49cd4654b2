"""Request buffering of the deprecated threaded worker.

Only gunicorn's parser interprets the request line and headers (`Head`). It receives them as soon as
they are complete, without any later bytes. This module takes the body length from the parsed
headers, and accepts only unambiguous framing: one numeric `Content-Length`, a lone `chunked`, or no
body. Any other framing, or an oversized request, is rejected at once without further reading,
because the start of the next request is then unknown.

Each byte is scanned a bounded number of times, however the network fragments the request.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from enum import Enum
from typing import Final, Protocol

from emporium._core.http.server import batch_bodies
from emporium._core.http.server.malformed import RequestRefused
from emporium._core.http.server.request_limits import (
    HEAD_BYTES,
    HEADER_BYTES,
    HEADER_FIELDS,
    MOST_FRAMING,
    REQUEST_LINE_BYTES,
    SIZE_LINE_BYTES,
    TRAILER_BYTES,
)

_CRLF: Final = b"\r\n"
_DIGITS: Final = re.compile(r"[0-9]{1,32}", re.ASCII)
_TOKEN: Final = rb"[!#$%&'*+\-.^_`|~0-9A-Za-z]+"
_EXTENSION: Final = (
    rb"[ \t]*;[ \t]*" + _TOKEN + rb"(?:[ \t]*=[ \t]*(?:" + _TOKEN + rb'|"[ !#-\[\]-~]*"))?'
)
_SIZE_LINE: Final = re.compile(rb"([0-9a-fA-F]{1,8})(?:" + _EXTENSION + rb")*\r\n")
_TRAILER: Final = re.compile(rb"(" + _TOKEN + rb"):[\t\x20-\x7e\x80-\xff]*")
_NO_TRAILERS: Final = frozenset(
    (b"host", b"content-length", b"transfer-encoding", b"trailer", b"authorization", b"te")
) | {b"content-type"}


class BufferState(Enum):
    """How much of a request has arrived."""

    PART = "part"  # the request is incomplete
    ASKS = "asks"  # the headers are complete, and the client waits for 100 Continue
    WHOLE = "whole"


class Head(Protocol):
    """A parsed request line and headers. Header names are uppercase, and values are stripped."""

    method: str
    uri: str
    path: str
    version: tuple[int, int]
    headers: list[tuple[str, str]]

    def should_close(self) -> bool:
        """Whether the client expects the connection to end after the response."""


Parse = Callable[[bytes], Head]
"""Parses a request line and headers, including the final empty line. Raises RequestRefused."""


class RequestBuffer:
    """Buffers a connection's requests one at a time. Append bytes to `data`, then call `look`."""

    def __init__(self, parse: Parse, longest_body: int) -> None:
        """`parse` parses the headers. `longest_body` is the body limit in bytes. The routes in
        `batch_bodies.ROUTES` have a limit of their own."""
        self.data = bytearray()
        self.head: Head | None = None
        self.body = bytearray()
        self._parse = parse
        self._longest = self._usual_limit = longest_body
        self._borrowed = 0  # bytes reserved from the process-wide buffer budget
        self._begin()

    def _begin(self) -> None:
        self._line = 0  # where the current line begins
        self._seen = 0  # offset at which the search for a line ending resumes
        self._lines = 0  # complete lines so far, including the request line
        self._length: int | None = None  # body length; None for chunked encoding
        self._wanted = 0  # bytes needed to complete the current chunk
        self._raw = 0  # bytes of chunks and their framing
        self._trailers = False

    @property
    def begun(self) -> bool:
        """Whether bytes of a request have arrived."""
        return self.head is not None or bool(self.data)

    @property
    def path(self) -> str:
        """The request's path, even if the request is rejected. Empty if it cannot be read."""
        if self.head is not None:
            return self.head.path
        target = bytes(self.data[:REQUEST_LINE_BYTES]).split(maxsplit=2)[1:2]
        return b"".join(target).partition(b"?")[0].decode("latin-1")

    def next(self) -> None:
        """Start on the connection's next request. Any bytes left in `data` belong to it."""
        self.head, self.body = None, bytearray()
        self._borrow(0)
        self._begin()

    def discard(self) -> None:
        """Free the buffered bytes of a connection that reads no further request."""
        self.data, self.body = bytearray(), bytearray()
        self._borrow(0)

    def _borrow(self, size: int) -> None:
        """Change this connection's reservation in the process-wide memory budget for large bodies
        to `size` bytes. Raises RequestRefused if the budget is exhausted."""
        budget = batch_bodies.PROCESS
        if size - self._borrowed > budget.free:
            self.discard()
            raise RequestRefused(503, "too many large request bodies are in progress")
        budget.free -= size - self._borrowed
        self._borrowed = size

    def look(self) -> BufferState:
        """Parse the buffered bytes, and return the request's state. Raises RequestRefused."""
        if self.head is None and not self._read_head():
            return BufferState.PART
        whole = self._read_chunks() if self._length is None else self._read_counted(self._length)
        if self._longest > self._usual_limit:
            # Reserve the bytes received, not the declared Content-Length. Otherwise a client could
            # exhaust the budget by sending only headers.
            received = len(self.body) + (0 if whole else len(self.data))
            self._borrow(max(0, received - self._usual_limit))
        if whole:
            return BufferState.WHOLE
        return BufferState.ASKS if self._expects() else BufferState.PART

    # --- the request line and headers ---

    def _read_head(self) -> bool:
        data = self.data
        while (end := data.find(b"\n", self._seen)) >= 0:
            self._seen = end + 1
            if end == self._line or data[end - 1] != _CRLF[0]:
                raise RequestRefused(400, "the request line and each header must end with CRLF")
            length = end - 1 - self._line
            self._check_line(length)
            if length == 0 and self._lines == 0 and self._line > 0:
                raise RequestRefused(400, "the request line is empty")
            self._line = self._seen
            if length == 0 and self._lines > 0:
                self._take_head()
                return True
            self._lines += length > 0
        self._seen = len(data)
        self._check_line(max(0, len(data) - self._line - 1))
        return False

    def _check_line(self, length: int) -> None:
        if self._lines == 0 and length > REQUEST_LINE_BYTES:
            raise RequestRefused(414, f"the request line exceeds {REQUEST_LINE_BYTES} bytes")
        if self._lines > 0 and length + 2 > HEADER_BYTES:
            raise RequestRefused(431, f"a header exceeds {HEADER_BYTES} bytes")
        if self._lines > HEADER_FIELDS + 1 or (self._lines > HEADER_FIELDS and length > 0):
            raise RequestRefused(431, f"the request has more than {HEADER_FIELDS} headers")
        if self._seen > HEAD_BYTES:
            raise RequestRefused(431, f"the request line and headers exceed {HEAD_BYTES} bytes")

    def _take_head(self) -> None:
        head = self._parse(bytes(self.data[: self._seen]))
        del self.data[: self._seen]
        self._seen = 0
        self.head = head
        batch = (head.method, head.path) in batch_bodies.ROUTES
        self._longest = batch_bodies.limit(self._usual_limit) if batch else self._usual_limit
        self._length = _length_of(head, self._longest)

    def _expects(self) -> bool:
        """Whether the client waits for 100 Continue, which exists only from HTTP/1.1 on."""
        head = self.head
        return head is not None and head.version >= (1, 1) and bool(_values(head, "EXPECT"))

    # --- the body ---

    def _read_counted(self, length: int) -> bool:
        if len(self.data) < length:
            return False
        self.body = self.data[:length]
        del self.data[:length]
        return True

    def _read_chunks(self) -> bool:
        """Move each complete chunk into `body`. Returns whether the whole request has arrived."""
        data, at = self.data, 0
        while not self._trailers and len(data) - at >= self._wanted:
            line_end = data.find(b"\n", max(at, self._seen), at + SIZE_LINE_BYTES)
            if line_end < 0:
                if len(data) - at >= SIZE_LINE_BYTES:
                    raise RequestRefused(400, f"a chunk size line exceeds {SIZE_LINE_BYTES} bytes")
                self._seen = len(data)
                break
            line = _SIZE_LINE.fullmatch(data, at, line_end + 1)
            if line is None:
                raise RequestRefused(400, "a chunk size line is malformed")
            size, start = int(line[1], 16), line_end + 1
            if size == 0:
                self._trailers, at = True, start
            elif len(data) < start + size + 2:
                self._check_chunk(size, start - at)
                self._wanted = start + size + 2 - at
                break
            else:
                self._check_chunk(size, start - at)
                if data[start + size : start + size + 2] != _CRLF:
                    raise RequestRefused(400, "a chunk does not match its declared size")
                self.body += data[start : start + size]
                self._raw += start + size + 2 - at
                at = start + size + 2
            self._seen = self._wanted = 0
        if at:
            del data[:at]
            self._seen = max(0, self._seen - at)
        return self._trailers and self._read_trailers()

    def _check_chunk(self, size: int, framing: int) -> None:
        most = MOST_FRAMING * self._longest
        if len(self.body) + size > self._longest or self._raw + size + framing > most:
            raise RequestRefused(413, f"the body exceeds {self._longest} bytes")

    def _read_trailers(self) -> bool:
        """Validate and discard the trailers of a chunked body. Returns False if incomplete."""
        data = self.data
        if data[:2] == _CRLF:
            del data[:2]
            return True
        end = data.find(b"\r\n\r\n", max(0, self._seen - 3), TRAILER_BYTES)
        self._seen = len(data)
        if end < 0:
            if len(data) >= TRAILER_BYTES:
                raise RequestRefused(431, f"the trailers exceed {TRAILER_BYTES} bytes")
            return False
        lines = bytes(data[:end]).split(_CRLF)
        names = [found[1].lower() for line in lines if (found := _TRAILER.fullmatch(line))]
        if len(names) < len(lines) or len(lines) >= HEADER_FIELDS or _NO_TRAILERS & {*names}:
            raise RequestRefused(400, "the trailers are malformed")
        del data[: end + 4]
        return True


def _values(head: Head, name: str) -> list[str]:
    return [value for each, value in head.headers if each == name]


def _length_of(head: Head, longest_body: int) -> int | None:
    """The body length, or None for chunked encoding. Raises RequestRefused."""
    lengths, codings = _values(head, "CONTENT-LENGTH"), _values(head, "TRANSFER-ENCODING")
    if codings:
        if lengths or len(codings) > 1 or codings[0].lower() != "chunked":
            raise RequestRefused(
                400, "the body requires either one Content-Length or Transfer-Encoding: chunked"
            )
        if head.version < (1, 1):
            raise RequestRefused(400, "HTTP/1.0 does not support Transfer-Encoding")
        return None
    if not lengths:
        return 0
    if len(lengths) > 1 or not _DIGITS.fullmatch(lengths[0]):
        raise RequestRefused(400, "Content-Length must be a single non-negative integer")
    if int(lengths[0]) > longest_body:
        raise RequestRefused(413, f"the body exceeds {longest_body} bytes")
    return int(lengths[0])
