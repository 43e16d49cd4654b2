"""Creates a span for each request to the public port, when tracing is enabled."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from http import HTTPMethod, HTTPStatus
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote

from emporium.core.ops.telemetry.best_effort import best_effort
from emporium.core.ops.telemetry.key_digests import without_keys
from emporium.core.ops.telemetry.tracing import Tracer, context_of

if TYPE_CHECKING:
    from _typeshed.wsgi import StartResponse, WSGIApplication, WSGIEnvironment
    from opentelemetry.trace import Span

TRACEPARENT: Final = "HTTP_TRACEPARENT"
ROUTE: Final = "emporium.route"
"""The WSGI environment key under which the app stores the matched route pattern."""
_IN_A_PATH: Final = "/:@!$&'()*+,;=~"  # not percent-encoded (RFC 3986, 3.3)


class RequestSpans:
    """WSGI middleware that continues the trace in `traceparent`, or starts a new trace. It replaces
    that header with the new span's context. Names and attributes follow OpenTelemetry's semantic
    conventions for HTTP servers."""

    def __init__(self, app: WSGIApplication, tracer: Tracer) -> None:
        self._app = app
        self._tracer = tracer

    def __call__(self, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        """Answer one request."""
        with request_span(self._tracer, environ) as responded:

            def start(line: str, headers: list[tuple[str, str]], *rest: Any) -> Any:
                responded(int(line[:3]))
                return start_response(line, headers, *rest)

            return self._app(environ, start)


@contextmanager
def request_span(tracer: Tracer, environ: WSGIEnvironment) -> Iterator[Callable[[int], None]]:
    """Run the block within a server span for the request. Yields a function that records the
    response's status."""
    method = environ.get("REQUEST_METHOD", "")
    known = method in HTTPMethod.__members__
    name = method if known else "HTTP"

    def responded(status: int) -> None:
        span.set_attribute("http.response.status_code", status)
        if status >= HTTPStatus.INTERNAL_SERVER_ERROR:
            tracer.fail(span, str(status))

    with tracer.span(name, "server", environ.get(TRACEPARENT, "")) as span:
        span.set_attribute("http.request.method", method if known else "_OTHER")
        if not known:
            span.set_attribute("http.request.method_original", method)
        span.set_attribute("url.scheme", environ["wsgi.url_scheme"])
        _set_path(span, without_keys(environ["PATH_INFO"]))
        environ[TRACEPARENT] = context_of(span)
        yield responded
        if (route := environ.get(ROUTE)) is not None:
            span.update_name(f"{name} {route}")
            span.set_attribute("http.route", route)
            # The path was redacted above, in case it has a secret idempotency key. A route whose
            # only variable is an item id cannot have one, so record the full path.
            if "<" not in route.replace("<item>", ""):
                _set_path(span, environ["PATH_INFO"])


@best_effort
def _set_path(span: Span, path: str) -> None:
    span.set_attribute("url.path", quote(path, _IN_A_PATH, encoding="latin-1"))
