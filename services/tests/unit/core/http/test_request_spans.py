"""The span of a request to the public port has the names that viewers of traces know."""

from typing import Any

import pytest
from opentelemetry.sdk.trace import ReadableSpan, TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.trace import StatusCode
from werkzeug.test import EnvironBuilder, run_wsgi_app

from emporium.core.http.web.request_spans import ROUTE, RequestSpans
from emporium.core.ops.errors import OutcomeUnknown
from emporium.core.ops.telemetry.key_digests import key_digest
from emporium.core.ops.telemetry.tracing import Tracer

KEY = "the-key.of:an_order"


def span_of(method: str, path: str, status: str, route: str = "") -> ReadableSpan:
    """The span of a request that an app answers so."""
    ended, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(ended))

    def app(environ: dict[str, Any], start_response: Any) -> list[bytes]:
        if route:
            environ[ROUTE] = route
        start_response(status, [])
        return []

    environ = EnvironBuilder(path, method=method).get_environ()
    run_wsgi_app(RequestSpans(app, Tracer(provider)), environ)
    (span,) = ended.get_finished_spans()
    return span


def test_a_request_has_its_route_in_the_name_and_its_path_beside() -> None:
    """A few names for all items; an answer that refuses isn't an error of the server."""
    span = span_of("GET", "/v1/items/caf%C3%A9+1", "404 Not Found", "/v1/items/<item>")
    assert span.name == "GET /v1/items/<item>"
    assert span.attributes == {
        "http.request.method": "GET",
        "http.response.status_code": 404,
        "http.route": "/v1/items/<item>",
        "url.path": "/v1/items/caf%C3%A9+1",
        "url.scheme": "http",
    }
    assert span.status.status_code is StatusCode.UNSET


@pytest.mark.parametrize(("method", "name"), [("GET", "GET"), ("BREW", "HTTP")])
def test_a_stranger_request_makes_no_name(method: str, name: str) -> None:
    """Neither a path without a route nor an unknown method."""
    span = span_of(method, "/nowhere", "404 Not Found")
    assert span.name == name
    assert span.attributes is not None
    assert "http.route" not in span.attributes
    original = span.attributes.get("http.request.method_original", method)
    assert (original, "http.request.method_original" in span.attributes) == (method, name == "HTTP")


def test_a_server_error_is_marked() -> None:
    """So that viewers show the trace in red."""
    span = span_of("POST", "/v1/orders", "503 Service Unavailable", "/v1/orders")
    assert span.status.status_code is StatusCode.ERROR
    assert span.attributes is not None
    assert span.attributes["error.type"] == "503"


@pytest.mark.parametrize(
    ("path", "route"),
    [
        ("/v1/purchases/{}", "/v1/purchases/<request_id>"),
        ("/v1/orders/{}/cancel", "/v1/orders/<number>/cancel"),
        ("/shop/v1/orders/1&request_id={}", ""),
    ],
)
def test_a_path_has_only_the_digest_of_a_key(path: str, route: str) -> None:
    """Also where the caller has put the key in the wrong place."""
    attributes = span_of("GET", path.format(KEY), "200 OK", route).attributes or {}
    assert attributes["url.path"] == path.format(key_digest(KEY))


def test_an_error_has_only_the_digest_of_a_key() -> None:
    """Its message becomes the span's status."""
    with pytest.raises(OutcomeUnknown), Tracer(TracerProvider()).span("x", "client", "") as span:
        raise OutcomeUnknown(KEY)
    assert KEY not in span.to_json()
    assert key_digest(KEY) in span.to_json()


def test_an_error_in_a_trace_fails_no_request(monkeypatch: pytest.MonkeyPatch) -> None:
    """The SDK contains its own errors."""
    monkeypatch.setattr("emporium.core.http.web.request_spans.quote", None)
    monkeypatch.setattr("emporium.core.ops.telemetry.tracing.without_keys", None)
    span = span_of("POST", "/v1/orders", "503 Service Unavailable", "/v1/orders")
    assert span.name == "POST /v1/orders"
