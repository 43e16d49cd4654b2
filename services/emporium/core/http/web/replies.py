"""Responses that need no Flask context."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from http import HTTPStatus

from flask import Response

from emporium.core.http.web import documents
from emporium.core.http.web.feeds import Viewer


@dataclass(slots=True)
class Reply:
    """An HTTP response. For a stream of server-sent events, `viewer` supplies the events that
    follow `body`. `sent` is called after the response has been sent."""

    status: int
    headers: list[tuple[str, str]]
    body: bytes
    viewer: Viewer | None = None
    sent: Callable[[], None] | None = None

    def to_flask(self) -> Response:
        """Convert this reply to a Flask `Response`. A stream then ends after `body`."""
        response = Response(self.body, self.status, self.headers)
        if self.viewer is not None:
            response.call_on_close(self.viewer.leave)
        return response


def json_reply(value: object, status: int, headers: Mapping[str, str]) -> Reply:
    """A JSON response."""
    return encoded_reply(documents.encode(value), headers, status)


def encoded_reply(body: bytes, headers: Mapping[str, str], status: int = HTTPStatus.OK) -> Reply:
    """A response whose JSON is already encoded."""
    return Reply(status, [("Content-Type", "application/json"), *headers.items()], body)
