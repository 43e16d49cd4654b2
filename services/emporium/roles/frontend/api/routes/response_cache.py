"""A fast path for repeated reads, which skips routing and parameter validation.

After a successful read, its raw URI is mapped to its cache key and response format. No header
affects the result of a read, so a later request with that URI needs neither validation nor Flask,
which would cost more than the rest of the frontend's work.

The data still comes from the frontend's in-memory cache or from a new read. The cache checks its
lease on every request, so the fast path never serves a stale entry.
"""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from emporium.core.http.web.application import ReadyAnswer
from emporium.core.http.web.request_spans import ROUTE
from emporium.core.http.web.url_cache import MAX_CACHED_BYTES
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.coroutines import run_blocking
from emporium.roles.frontend.api.bodies.response_headers import read_headers
from emporium.roles.frontend.routing.copies import CachedAnswer, Encoder
from emporium.roles.frontend.routing.reading import ReadResult

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIEnvironment

REMEMBERED: Final = 4_096
URI: Final = "RAW_URI"  # the WSGI key under which gunicorn and werkzeug store the raw URI


@dataclass(frozen=True, slots=True)
class KnownRead:
    """How to repeat a read. `key` is its cache key, or empty if it bypasses the cache. `form` names
    the response format, which `encode` produces. `again` and `again_async` perform the read after a
    miss."""

    key: str
    route: str
    form: str
    encode: Encoder
    again: Callable[[], ReadResult]
    again_async: Callable[[], Awaitable[ReadResult]] | None = None


def _sent(environ: WSGIEnvironment) -> tuple[str, str]:
    """Return the key under which a request is remembered: its raw URI and its query string. Both
    are needed, because not every server includes the query in the URI."""
    return environ.get(URI, ""), environ.get("QUERY_STRING", "")


class ResponseCache:
    """Serves GET requests whose URI has been validated before. Implements `ReadyAnswers` and
    `KnownReads`.

    `get` returns a currently valid cache entry, or None. A frontend without an in-memory cache
    passes no `get`. `on_read` is called for each response.
    """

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
        """Record that this request is valid, and how to repeat its read and encode the result."""
        uri = _sent(environ)
        if read.again is None or not uri[0] or environ["REQUEST_METHOD"] != "GET":
            return
        if max(map(len, uri)) > MAX_CACHED_BYTES:
            return
        if len(self._known) >= REMEMBERED:
            self._known.clear()  # bounds memory; frequent URIs are soon added again
        route = environ.get(ROUTE, "other")
        self._known[uri] = KnownRead(read.key, route, form, encode, read.again, read.again_async)

    def knows(self, environ: WSGIEnvironment) -> bool:
        """Whether `remember` has recorded this URI, and its read can run on the event loop."""
        known = self._known.get(_sent(environ)) if environ["REQUEST_METHOD"] == "GET" else None
        return known is not None and known.again_async is not None

    def __call__(self, environ: WSGIEnvironment) -> ReadyAnswer | None:
        """The blocking version of `respond`."""
        return run_blocking(self.respond(environ))

    async def respond(self, environ: WSGIEnvironment) -> ReadyAnswer | None:
        """Respond to a URI that `remember` has recorded. None if the route must handle it."""
        uri = _sent(environ)
        known = self._known.get(uri)
        if known is None or environ["REQUEST_METHOD"] != "GET":
            return None
        environ[ROUTE], started = known.route, SYSTEM.now_ms()
        cache_entry = self._get(known.key) if self._get and known.key else None
        if isinstance(cache_entry, CachedAnswer):
            read = ReadResult(cache_entry, known.key, hit=True)
        else:
            read = await known.again_async() if known.again_async else known.again()
        if read.answer is None or read.answer.next:
            # The item no longer exists, or the list now has several pages. The route repeats the
            # read. Forget the URI, so that later requests do not read twice.
            self._known.pop(uri, None)
            return None
        self._on_read()
        body = read.answer.body(known.form, known.encode)
        headers = read_headers(read, SYSTEM.now_ms() - started)
        return ReadyAnswer(known.route, body, headers)
