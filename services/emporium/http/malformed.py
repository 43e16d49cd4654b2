"""Parsing of request heads with gunicorn's parser, and answers to requests that never reach the
application."""

from __future__ import annotations

import contextlib
import secrets
from collections.abc import Callable
from http import HTTPStatus
from typing import Any, Final, Protocol

from gunicorn.http import errors
from gunicorn.http.message import Request
from gunicorn.http.unreader import IterUnreader

from emporium.contracts.failures import RETRY_AFTER_MS
from emporium.http import documents
from emporium.http.request_buffer import Head, RequestRefused

LONGEST_DETAIL: Final = 200
_STATUS: Final = (
    (errors.LimitRequestLine, HTTPStatus.REQUEST_URI_TOO_LONG),
    (errors.LimitRequestHeaders, HTTPStatus.REQUEST_HEADER_FIELDS_TOO_LARGE),
    (errors.ExpectationFailed, HTTPStatus.EXPECTATION_FAILED),
)
_SLUGS: Final = {
    HTTPStatus.REQUEST_ENTITY_TOO_LARGE: "too-large",
    HTTPStatus.SERVICE_UNAVAILABLE: "overloaded",
    HTTPStatus.INTERNAL_SERVER_ERROR: "internal",
}


class Sink(Protocol):
    """A client's socket."""

    def sendall(self, data: bytes) -> None:
        """Send without waiting. Raises OSError."""


def parse_head(cfg: Any, client: Any, head: bytes) -> Head:
    """Parse a whole head. Raises RequestRefused, also for bytes after it."""
    unreader = IterUnreader([head])
    try:
        request: Head = Request(cfg, unreader, client)
    except (errors.ParseException, errors.NoMoreData, ValueError) as error:
        status = next((s for kind, s in _STATUS if isinstance(error, kind)), HTTPStatus.BAD_REQUEST)
        raise RequestRefused(status, str(error) or type(error).__name__) from error
    if unreader.take_buffered():
        raise RequestRefused(HTTPStatus.BAD_REQUEST, "unexpected data after the request headers")
    return request


def _as_it_is(problem: dict[str, Any]) -> tuple[int, Any]:
    return problem["status"], problem


def write_problem(
    sock: Sink,
    status: HTTPStatus,
    detail: str,
    *,
    definite: bool = True,
    close: bool = True,
    retry_after_ms: float = RETRY_AFTER_MS,
    form: Callable[[dict[str, Any]], tuple[int, Any]] = _as_it_is,
) -> None:
    """Send a problem document, or what `form` makes of it; with `close` the caller closes the
    connection then. Errors of a closed connection are ignored."""
    slug = _SLUGS.get(status, "malformed-request")
    told = (status, slug, status.phrase, detail[:LONGEST_DETAIL] or status.phrase)
    document = documents.problem_document(*told, definite=definite)
    code, value = form(document)
    kind = "application/problem+json" if value is document else "application/json"
    body = documents.encode(value)
    unavailable = status == HTTPStatus.SERVICE_UNAVAILABLE
    later = f"Retry-After: {documents.retry_after(retry_after_ms)}\r\n" if unavailable else ""
    head = (
        f"HTTP/1.1 {code} {HTTPStatus(code).phrase}\r\n"
        f"Connection: {'close' if close else 'keep-alive'}\r\n{later}"
        f"Content-Type: {kind}\r\nX-Request-Id: {secrets.token_hex(8)}\r\n"
        f"Content-Length: {len(body)}\r\n\r\n"
    )
    with contextlib.suppress(OSError):
        sock.sendall(head.encode("latin-1") + body)
