"""An HTTP client for servers that may be handwritten or broken.

Standard HTTP clients apply their timeout to each read instead of the whole response, and some
retry. They also send headers and body separately, which breaks a server that reads each request
with one `recv`.
"""

import http.client
import io
import json
import socket
import time
from contextlib import suppress
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

from emporium.lab.workload.connection import encode

MAX_BYTES: Final = 256 * 1024


class Reply(NamedTuple):
    """A complete response, or status 0 with the reason as `text`."""

    status: int
    text: str
    gave_up: bool = False  # this client hit its time or size limit, so the store may be correct


def address_of(url: str) -> tuple[str, int]:
    """Return the host and port of an `http://` URL. Raises ValueError for any other URL."""
    with suppress(ValueError):
        parts = urlsplit(url)
        if parts.scheme == "http" and parts.hostname and not set(url) & set("?#@ "):
            return parts.hostname, parts.port or http.client.HTTP_PORT
    raise ValueError(f"url is {url!r}; use the form http://HOST:PORT")


class _BoundedStream(io.RawIOBase):
    """A socket for `HTTPResponse`, with a deadline and a size limit."""

    def __init__(self, sock: socket.socket, deadline: float) -> None:
        self._socket, self._deadline = sock, deadline
        self.received = 0

    def makefile(self, _mode: str) -> io.BufferedReader:
        return io.BufferedReader(self)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        if self.received > MAX_BYTES:
            raise OverflowError
        if (left_s := self._deadline - time.monotonic()) <= 0:
            raise TimeoutError
        self._socket.settimeout(left_s)
        count = self._socket.recv_into(buffer)
        self.received += count
        return count


class Transport:
    """Sends each request once, on a new connection. Threads may share an instance, and then also
    share the cookies that the server has set."""

    def __init__(self, url: str, timeout_s: float) -> None:
        self._address, self._url, self._timeout_s = address_of(url), urlsplit(url), timeout_s
        self._cookies: dict[str, str] = {}

    def send(self, method: str, path: str, body: str = "", content_type: str = "") -> Reply:
        """Send a request, and wait for its response until the timeout. Follows no redirects."""
        headers = {"Accept": "*/*"}
        if body:
            headers["Content-Type"] = content_type
        elif method != "GET":
            headers["Content-Length"] = "0"
        if cookies := self._cookies.copy():
            headers["Cookie"] = "; ".join(cookies.values())
        request = (method, self._url.path.rstrip("/") + path, body.encode(), headers)
        deadline = time.monotonic() + self._timeout_s
        try:
            with socket.create_connection(self._address, self._timeout_s) as sock:
                sock.sendall(encode(request, self._url.netloc))
                stream: Any = _BoundedStream(sock, deadline)
                with http.client.HTTPResponse(stream) as response:
                    return self._read(response)
        except TimeoutError:
            return Reply(0, f"no complete response within {self._timeout_s:g} s", gave_up=True)
        except OverflowError:
            return Reply(0, f"the response exceeds {MAX_BYTES // 1024} KiB", gave_up=True)
        except OSError as error:
            return Reply(0, f"no response: {error.strerror or error}")
        except (http.client.HTTPException, ValueError) as error:
            return Reply(0, f"invalid HTTP: {error!r}")

    def _read(self, response: http.client.HTTPResponse) -> Reply:
        response.begin()
        for cookie in response.headers.get_all("Set-Cookie", ()):
            self._cookies[cookie.partition("=")[0]] = cookie.partition(";")[0]
        body = b""
        while data := response.read1(MAX_BYTES):
            body += data
            if response.length is None and not response.chunked and _is_json_object(body):
                break  # without a Content-Length, the server might never signal the body's end
        if response.length:
            raise http.client.IncompleteRead(body, response.length)
        if http.client.MULTIPLE_CHOICES <= response.status < http.client.BAD_REQUEST:
            return Reply(response.status, f"redirect to {response.getheader('Location')}")
        return Reply(response.status, body.decode("utf-8-sig", "replace"))


def _is_json_object(body: bytes) -> bool:
    with suppress(ValueError, RecursionError):
        return isinstance(json.loads(body), dict)
    return False
