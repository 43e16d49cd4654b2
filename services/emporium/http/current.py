"""The request that is being served, whether by Flask or on the event loop."""

from __future__ import annotations

from contextvars import ContextVar
from typing import Any, Final

import flask
from werkzeug.wrappers import Request


class LoopRequest(Request):
    """A request outside Flask. The worker has already buffered its body and checked its size."""

    def get_data(self, *_: Any, **__: Any) -> Any:
        """The body, as bytes."""
        return self.environ["wsgi.input"].getvalue()


LOOP_REQUEST: Final[ContextVar[Request | None]] = ContextVar("request", default=None)


def current_request() -> Request:
    """Raises RuntimeError outside a request."""
    return LOOP_REQUEST.get() or flask.request


def header(name: str) -> str | None:
    """A header of the current request, other than `Content-Type` and `Content-Length`."""
    value: str | None = current_request().environ.get(f"HTTP_{name.upper().replace('-', '_')}")
    return value
