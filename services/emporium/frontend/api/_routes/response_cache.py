"""Answers the reads that it knows: from copies in the frontend's own memory, else from the catalog.

A read that was found good and answered is remembered by its URI as it was sent, with the form of
the answer; no header changes a read. So it needs no second look at its parameters and no Flask,
which would take longer than all else that the frontend does for it. The lease holder still decides
each time whether a copy may be used.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from emporium.frontend.api._bodies.response_headers import read_headers
from emporium.frontend.routing.copies import CachedAnswer, Encoder
from emporium.frontend.routing.reading import ReadResult
from emporium.http._web.application import ReadyAnswer
from emporium.http._web.request_spans import ROUTE
from emporium.http._web.url_cache import MAX_CACHED_BYTES
from emporium.ops.clock import SYSTEM
from emporium.ops.coroutines import run_blocking

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIEnvironment

REMEMBERED: Final = 4_096
URI: Final = "RAW_URI"  # gunicorn's and werkzeug's name for it


@dataclass(frozen=True, slots=True)
class KnownRead:
    """What a request asks for: the copy `key`, empty where none will do, or else `again`."""

    key: str
    route: str
    form: str
    encode: Encoder
    again: Callable[[], ReadResult]
    again_async: Callable[[], Awaitable[ReadResult]] | None = None


def _sent(environ: WSGIEnvironment) -> tuple[str, str]:
    """The URI as it was sent, with its query, which not every server leaves in it."""
    return environ.get(URI, ""), environ.get("QUERY_STRING", "")


class ResponseCache:
    """A `ReadyAnswers` and `KnownReads`. `get` returns a copy that may be used now, or None;
    without it there are never copies. `on_read` is called for each response."""

    def __init__(
        self,
        get: Callable[[str], object | None] | None = None,
        on_read: Callable[[], object] = lambda: None,
    ) -> None:
        self._get, self._on_read = get, on_read
        self._known: dict[tuple[str, str], KnownRead] = {}

    def remember(
        self, environ: WSGIEnvironment, read: ReadResult, form: str, encode: Encoder
    ) -> None:
        """Remember that this request was good and asks for this, in this form."""
        uri = _sent(environ)
        if read.again is None or not uri[0] or environ["REQUEST_METHOD"] != "GET":
            return
        if max(map(len, uri)) > MAX_CACHED_BYTES:
            return
        if len(self._known) >= REMEMBERED:
            self._known.clear()  # strangers can't fill the memory, and the others come again
        route = environ.get(ROUTE, "other")
        self._known[uri] = KnownRead(read.key, route, form, encode, read.again, read.again_async)

    def knows(self, environ: WSGIEnvironment) -> bool:
        """Whether this request is remembered, and can be repeated on the event loop."""
        known = self._known.get(_sent(environ)) if environ["REQUEST_METHOD"] == "GET" else None
        return known is not None and known.again_async is not None

    def __call__(self, environ: WSGIEnvironment) -> ReadyAnswer | None:
        """`respond` for threads."""
        return run_blocking(self.respond(environ))

    async def respond(self, environ: WSGIEnvironment) -> ReadyAnswer | None:
        """Return the answer to a remembered request; None without one."""
        uri = _sent(environ)
        known = self._known.get(uri)
        if known is None or environ["REQUEST_METHOD"] != "GET":
            return None
        environ[ROUTE], started = known.route, SYSTEM.now_ms()
        copy = self._get(known.key) if self._get and known.key else None
        if isinstance(copy, CachedAnswer):
            read = ReadResult(copy, known.key, hit=True)
        else:
            read = await known.again_async() if known.again_async else known.again()
        if read.answer is None or read.answer.next:
            # There is no such item any more, or the list has grown. The route reads it once more;
            # from the next request on it reads alone.
            self._known.pop(uri, None)
            return None
        self._on_read()
        body = read.answer.body(known.form, known.encode)
        headers = read_headers(read, SYSTEM.now_ms() - started)
        return ReadyAnswer(known.route, body, headers)
