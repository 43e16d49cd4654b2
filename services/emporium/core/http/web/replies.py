"""Responses that need no Flask context."""

from collections.abc import Callable, Coroutine, Iterator, Mapping
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any

from flask import Response, stream_with_context

from emporium.core.http.web import documents
from emporium.core.http.web.feeds import Viewer
from emporium.core.ops.coroutines import run_blocking


@dataclass(slots=True)
class Reply:
    """An HTTP response. For a stream of server-sent events, `viewer` supplies the events that
    follow `body`. For a long body, `more` returns each further chunk, and then None. `sent` is
    called after the response has been sent."""

    status: int
    headers: list[tuple[str, str]]
    body: bytes
    viewer: Viewer | None = None
    sent: Callable[[], None] | None = None
    more: Callable[[], Coroutine[Any, Any, bytes | None]] | None = None

    def to_flask(self) -> Response:
        """Convert this reply to a Flask `Response`. An event stream then ends after `body`."""
        body = stream_with_context(self._chunks()) if self.more else self.body
        response = Response(body, self.status, self.headers)
        if self.viewer is not None:
            response.call_on_close(self.viewer.leave)
        return response

    def _chunks(self) -> Iterator[bytes]:
        yield self.body
        while self.more and (chunk := run_blocking(self.more())) is not None:
            yield chunk


def json_reply(value: object, status: int, headers: Mapping[str, str]) -> Reply:
    """A JSON response."""
    return encoded_reply(documents.encode(value), headers, status)


def encoded_reply(body: bytes, headers: Mapping[str, str], status: int = HTTPStatus.OK) -> Reply:
    """A response whose JSON is already encoded."""
    return Reply(status, [("Content-Type", "application/json"), *headers.items()], body)
