"""The request that is being served, whether by Flask or on the event loop."""

from contextvars import ContextVar
from functools import cache, cached_property
from typing import TYPE_CHECKING, Any, Final

import flask
from werkzeug.datastructures import EnvironHeaders
from werkzeug.wrappers import Request

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIEnvironment


class LoopRequest(Request):
    """A request outside Flask. The worker has already buffered its body and checked its size."""

    content_length: int | None = None  # werkzeug's property is slow

    def __init__(self, environ: WSGIEnvironment, max_content_length: int) -> None:
        """Sets only the attributes that routes use; werkzeug's constructor takes much longer."""
        self.environ = environ
        self.method = environ["REQUEST_METHOD"]
        self.query_string = environ["QUERY_STRING"].encode("latin-1")
        self.remote_addr = environ.get("REMOTE_ADDR")
        self.max_content_length = max_content_length
        length = environ.get("CONTENT_LENGTH")
        self.content_length = None if length is None else int(length)

    @cached_property
    def headers(self) -> EnvironHeaders:  # type: ignore[override]
        """The request's headers. They are wrapped lazily, because most routes use `header`."""
        return EnvironHeaders(self.environ)

    def get_data(self, *_: Any, **__: Any) -> Any:
        """The body, as bytes."""
        return self.environ["wsgi.input"].getvalue()


LOOP_REQUEST: Final[ContextVar[Request | None]] = ContextVar("request", default=None)


def current_request() -> Request:
    """The request that is being served. Using it outside a request raises RuntimeError."""
    return LOOP_REQUEST.get() or flask.request


def header(name: str) -> str | None:
    """A header of the current request, other than `Content-Type` and `Content-Length`."""
    value: str | None = current_request().environ.get(_key(name))
    return value


@cache
def _key(name: str) -> str:
    return f"HTTP_{name.upper().replace('-', '_')}"
