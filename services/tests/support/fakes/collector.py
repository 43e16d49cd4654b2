"""A collector of traces (OTLP over HTTP) within the process of a test."""

import threading
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest


@dataclass(slots=True)
class SpanSeen:
    """A span as it was exported. `process` is its service.instance.id; names of attributes are
    without `emporium.`."""

    name: str
    process: str
    host: str
    trace: str
    id: str
    parent: str
    began: int  # ns
    ended: int
    attributes: dict[str, Any]
    events: list[dict[str, Any]] = field(default_factory=list)


class Collector:
    """Listens on loopback, and keeps all spans."""

    def __init__(self) -> None:
        """It listens from here on."""
        self.spans: list[SpanSeen] = []
        spans = self.spans

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                """Take an export."""
                body = self.rfile.read(int(self.headers["Content-Length"]))
                spans.extend(_spans(body) if self.path == "/v1/traces" else ())
                self.send_response(200)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_: object) -> None:
                """Log nothing."""

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=self._server.serve_forever, daemon=True).start()

    @property
    def url(self) -> str:
        """The value for OTEL_EXPORTER_OTLP_ENDPOINT."""
        return f"http://127.0.0.1:{self._server.server_port}"

    def trace(self, trace: str) -> list[SpanSeen]:
        """The spans of one trace, by their beginning."""
        return sorted((s for s in self.spans if s.trace == trace), key=lambda span: span.began)

    def close(self) -> None:
        """End it."""
        self._server.shutdown()
        self._server.server_close()


def _spans(body: bytes) -> list[SpanSeen]:
    found = []
    for resource in ExportTraceServiceRequest.FromString(body).resource_spans:
        process = _plain(resource.resource.attributes)
        names = (process["service.instance.id"], process["host.name"])
        for span in (span for scope in resource.scope_spans for span in scope.spans):
            ids = (span.trace_id.hex(), span.span_id.hex(), span.parent_span_id.hex())
            times = (span.start_time_unix_nano, span.end_time_unix_nano)
            events = [{"name": event.name, **_plain(event.attributes)} for event in span.events]
            own = _plain(span.attributes)
            found.append(SpanSeen(span.name, *names, *ids, *times, own, events))
    return found


def _plain(attributes: Any) -> dict[str, Any]:
    return {
        each.key.removeprefix("emporium."): getattr(each.value, each.value.WhichOneof("value"))
        for each in attributes
    }
