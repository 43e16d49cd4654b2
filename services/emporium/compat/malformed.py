"""Request parsing and error responses of the deprecated threaded worker."""

from __future__ import annotations

import contextlib
from http import HTTPStatus
from typing import Any, Final, Protocol

from gunicorn.http import errors
from gunicorn.http.message import Request
from gunicorn.http.unreader import IterUnreader

from emporium._core.contracts.messages.failures import RETRY_AFTER_MS
from emporium._core.http.server.malformed import Form, RequestRefused, problem_parts, raw_response
from emporium.compat.request_buffer import Head

_STATUS: Final = (
    (errors.LimitRequestLine, HTTPStatus.REQUEST_URI_TOO_LONG),
    (errors.LimitRequestHeaders, HTTPStatus.REQUEST_HEADER_FIELDS_TOO_LARGE),
    (errors.ExpectationFailed, HTTPStatus.EXPECTATION_FAILED),
)


class Sink(Protocol):
    """A client's socket."""

    def sendall(self, data: bytes) -> None:
        """Send without waiting. Raises OSError."""


def parse_head(cfg: Any, client: Any, head: bytes) -> Head:
    """Parse a complete request line and headers. Raises RequestRefused if they are malformed or
    followed by extra bytes."""
    unreader = IterUnreader([head])
    try:
        request: Head = Request(cfg, unreader, client)
    except (errors.ParseException, errors.NoMoreData, ValueError) as error:
        status = next((s for kind, s in _STATUS if isinstance(error, kind)), HTTPStatus.BAD_REQUEST)
        raise RequestRefused(status, str(error) or type(error).__name__) from error
    if unreader.take_buffered():
        raise RequestRefused(HTTPStatus.BAD_REQUEST, "unexpected data after the request headers")
    return request


def write_problem(
    sock: Sink,
    status: HTTPStatus,
    detail: str,
    *,
    definite: bool = True,
    close: bool = True,
    retry_after_ms: float = RETRY_AFTER_MS,
    form: Form | None = None,
) -> None:
    """Send an error response as a JSON problem document. `form`, if given, converts it to the
    application's own error format. Socket errors are ignored."""
    parts = problem_parts(
        status, detail, definite=definite, retry_after_ms=retry_after_ms, form=form
    )
    with contextlib.suppress(OSError):
        sock.sendall(raw_response(*parts, close=close))
