"""Size limits for one request at a time, checked while its bytes arrive.

httptools parses requests but has no limits. `RequestLimits` cuts the input into pieces that never
cross the end of a request, and rejects a piece before the parser would buffer too much.
"""

import re
from collections.abc import Mapping
from typing import Any, Final

from emporium.core.http.server import batch_bodies
from emporium.core.http.server.malformed import RequestRefused

REQUEST_LINE_BYTES: Final = 4_094
HEADER_FIELDS: Final = 50
HEADER_BYTES: Final = 16 * 1024
"""The limit of one header line. nginx allows 8 KiB by default, which a login proxy's cookies can
fill."""
HEAD_BYTES: Final = 64 * 1024
"""The limit of the request line and all headers together."""
SIZE_LINE_BYTES: Final = 256
TRAILER_BYTES: Final = 4_096
"""The limit of all trailers together."""
MOST_FRAMING: Final = 8
"""With its chunk framing, a body may be this many times the body limit. One-byte chunks need six
bytes on the wire per byte of data."""
_HEADER_OVERHEAD: Final = 128  # bytes of Python objects per header
# The estimated bytes of Python objects per byte of a small body. Such a body may already be parsed
# while its request waits in a queue.
_PARSED_BYTES: Final = 4
SMALL_BODY_BYTES: Final = 4_096
_TOKEN: Final = rb"[!#$%&'*+\-.^_`|~0-9A-Za-z]+"
_EXTENSION: Final = rb";" + _TOKEN + rb"(?:=(?:" + _TOKEN + rb'|"[ !#-\[\]-~]*"))?'
_SIZE_LINE: Final = re.compile(rb"([0-9a-fA-F]+)(?:" + _EXTENSION + rb")*\r\n")
_FORBIDDEN_TRAILER: Final = re.compile(
    rb"(host|content-(length|type)|transfer-encoding|trailer|te|authorization|connection):",
    re.IGNORECASE,
)


class RequestLimits:
    """Tracks the request that a connection is receiving. Methods raise RequestRefused."""

    def __init__(self, max_body_bytes: int) -> None:
        """`max_body_bytes` is the body limit, except for `batch_bodies.ROUTES`, which allow
        more."""
        self._usual_limit, self._batch_limit = max_body_bytes, batch_bodies.limit(max_body_bytes)
        self.reset()

    def reset(self) -> None:
        """Prepare for the next request."""
        self.received = 0
        self._header_memory = 0  # an estimate for the request line and headers, once complete
        self.start = b""  # the beginning of the request, for error responses
        # The maximum body size in bytes. It depends on the route, and is None until the headers are
        # complete.
        self._limit: int | None = None
        self._line = b""  # the current line
        self._lines = 0
        self._remaining = 0  # bytes left in the body or the current chunk
        self._body = 0  # the body's announced size so far
        # The size of the trailers received so far. It is None until the body's last chunk.
        self._trailer_bytes: int | None = None

    def memory_bytes(self) -> int:
        """The estimated memory of the request while it arrives or waits. Only received bytes count,
        so that a client cannot exhaust the server's memory budget for requests just by sending a
        large Content-Length."""
        if self._limit is None:
            return 2 * self.received + _HEADER_OVERHEAD * self._lines
        body = self._body - self._remaining
        return self._header_memory + body + _PARSED_BYTES * min(body, SMALL_BODY_BYTES)

    def next_piece(self, data: bytearray) -> bytes:
        """Remove the next fragment from `data`, check it against the limits, and return it for the
        parser. A fragment is the whole header block, up to one line, or a part of the body."""
        if self._remaining:
            end = min(self._remaining, len(data))
            self._remaining -= end
            piece = bytes(data[:end])
        elif not self.received and (end := data.find(b"\r\n\r\n", 0, REQUEST_LINE_BYTES)) >= 0:
            # Fast path: all headers have arrived, and together they are shorter than the limit of
            # any single line.
            piece = self.start = bytes(data[: end + 4])
        else:
            piece = bytes(data[: data.find(b"\n") + 1 or len(data)])
            self._check_line(piece)
        del data[: len(piece)]
        self.received += len(piece)
        if self.received > (HEAD_BYTES if self._limit is None else MOST_FRAMING * self._limit):
            raise self._too_large()
        return piece

    def headers_complete(self, environ: Mapping[str, Any], headers: int) -> None:
        """Validate the HTTP version and the number of `headers`, and select the route's body limit.
        The parser has already rejected duplicate and conflicting body lengths."""
        version = environ["SERVER_PROTOCOL"]
        if version not in ("HTTP/1.1", "HTTP/1.0"):
            raise RequestRefused(400, "the HTTP version must be 1.0 or 1.1")
        self._check_count(headers)
        route = environ["REQUEST_METHOD"], environ["RAW_URI"].partition("?")[0]
        self._limit = self._batch_limit if route in batch_bodies.ROUTES else self._usual_limit
        self._header_memory, self.received = self.received + _HEADER_OVERHEAD * headers, 1
        if length := environ.get("CONTENT_LENGTH"):
            self._announce(int(length))
        coding = environ.get("HTTP_TRANSFER_ENCODING")
        if coding is not None and (coding.lower(), version) != ("chunked", "HTTP/1.1"):
            raise RequestRefused(400, "Transfer-Encoding must be chunked, over HTTP/1.1")
        if "HTTP_EXPECT" in environ and environ["HTTP_EXPECT"].lower() != "100-continue":
            raise RequestRefused(417, "Expect must be 100-continue")

    def chunk_begins(self) -> None:
        """Validate the chunk size line that the parser has just read, and count the chunk against
        the body limit."""
        size = _SIZE_LINE.fullmatch(self._line)
        if size is None:
            raise RequestRefused(400, "a chunk size line is malformed")
        self._announce(int(size[1], 16))
        if not self._remaining:
            self._trailer_bytes = 0

    def _announce(self, size: int) -> None:
        self._remaining = size
        self._body += size
        if self._body > (self._limit or 0):
            raise self._too_large()

    def _check_line(self, piece: bytes) -> None:
        self._line = piece if self._line.endswith(b"\n") else self._line + piece
        if self._limit is None:
            self._check_header_line()
        elif self._trailer_bytes is not None:
            self._trailer_bytes += len(piece)
            if self._trailer_bytes > TRAILER_BYTES:
                raise RequestRefused(431, f"the trailers exceed {TRAILER_BYTES} bytes")
            if _FORBIDDEN_TRAILER.match(self._line):
                raise RequestRefused(400, "the trailers are malformed")
        elif len(self._line) > SIZE_LINE_BYTES:
            raise RequestRefused(400, f"a chunk size line exceeds {SIZE_LINE_BYTES} bytes")

    def _check_header_line(self) -> None:
        length = len(self._line.removesuffix(b"\n").removesuffix(b"\r"))
        if not self._lines:
            self.start = self._line
            if length > REQUEST_LINE_BYTES:
                raise RequestRefused(414, f"the request line exceeds {REQUEST_LINE_BYTES} bytes")
        elif length + 2 > HEADER_BYTES:
            raise RequestRefused(431, f"a header exceeds {HEADER_BYTES} bytes")
        if length and self._line.endswith(b"\n"):
            self._check_count(self._lines)
            self._lines += 1

    def _check_count(self, headers: int) -> None:
        if headers > HEADER_FIELDS:
            raise RequestRefused(431, f"the request has more than {HEADER_FIELDS} headers")

    def _too_large(self) -> RequestRefused:
        if self._limit is None:
            return RequestRefused(431, f"the request line and headers exceed {HEAD_BYTES} bytes")
        return RequestRefused(413, f"the body exceeds {self._limit} bytes")
