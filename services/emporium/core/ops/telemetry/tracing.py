"""OpenTelemetry tracing, enabled when its standard variables name a collector (OTLP over HTTP).

Wrappers create the spans: `http.web.request_spans` wraps the app, `frontend.routing.traced_client`
the calls, and `node.traced_node` a replica's steps. They exist only while tracing is enabled, so
the wrapped components know nothing about tracing, and disabled tracing costs nothing.

The context of a span travels as the text of a W3C `traceparent`. `logs.traced` binds it to a
thread: then log lines have its trace id, and calls to other processes carry it.
"""

import os
import re
import socket
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

from emporium.core.ops.errors import SettingsError
from emporium.core.ops.lifecycle import PROCESS
from emporium.core.ops.telemetry import logs
from emporium.core.ops.telemetry.best_effort import best_effort
from emporium.core.ops.telemetry.key_digests import without_keys
from emporium.core.ops.version import VERSION

if TYPE_CHECKING:
    from opentelemetry.sdk.trace import TracerProvider
    from opentelemetry.trace import Span

ENDPOINTS: Final = ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT")
PROTOCOLS: Final = ("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "OTEL_EXPORTER_OTLP_PROTOCOL")
EXPORTER: Final = "OTEL_TRACES_EXPORTER"
KNOWN_EXPORTERS: Final = ("otlp", "none", "zipkin", "console", "logging")
_SAMPLED: Final = re.compile(r"00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f][13579bdf]")

_log = logs.logger("tracing")


def sampled(context: str) -> bool:
    """Whether the `traceparent` in `context` has its sampled flag set."""
    return _SAMPLED.fullmatch(context) is not None


def context_of(span: Span) -> str:
    """The `traceparent` for children of the span."""
    own = span.get_span_context()
    return f"00-{own.trace_id:032x}-{own.span_id:016x}-{own.trace_flags:02x}"


def prefixed(attributes: Mapping[str, str | int]) -> dict[str, str | int]:
    """Prefix span attribute names with `emporium.`, and drop empty values."""
    return {f"emporium.{name}": value for name, value in attributes.items() if value != ""}


class Tracer:
    """Makes the spans of this process. Safe for several threads."""

    def __init__(self, provider: TracerProvider) -> None:
        """`provider` samples and exports the spans."""
        from opentelemetry.trace import SpanKind, StatusCode  # noqa: PLC0415 (an extra package)
        from opentelemetry.trace.propagation import tracecontext  # noqa: PLC0415

        self._tracer = provider.get_tracer("emporium", VERSION)
        self._read = tracecontext.TraceContextTextMapPropagator().extract
        self._kinds = {"client": SpanKind.CLIENT, "server": SpanKind.SERVER}
        self._inner, self._error = SpanKind.INTERNAL, StatusCode.ERROR

    def begin(self, name: str, kind: str, parent: str, **attributes: str | int) -> Span:
        """Start a span. `kind` is client, server or inner. `parent` is the parent's `traceparent`,
        or empty to begin a new trace. The names of `attributes` get the prefix `emporium.`."""
        return self._tracer.start_span(
            name,
            self._read({"traceparent": parent}),
            self._kinds.get(kind, self._inner),
            prefixed(attributes),
        )

    @best_effort
    def fail(self, span: Span, kind: str, description: str = "") -> None:
        """Mark a span as failed. `kind` is an error type from a small, fixed set."""
        span.set_attribute("error.type", kind)
        span.set_status(self._error, without_keys(description) or None)

    @contextmanager
    def span(self, name: str, kind: str, parent: str, **attributes: str | int) -> Iterator[Span]:
        """Record a span around the block, including its log lines and calls. See `begin`."""
        span = self.begin(name, kind, parent, **attributes)
        try:
            with logs.traced(context_of(span)):
                yield span
        except Exception as error:
            self.fail(span, type(error).__name__, str(error))
            raise
        finally:
            span.end()


_tracer: Tracer | None = None


def tracer() -> Tracer | None:
    """The tracer of this process; None while traces are off."""
    return _tracer


def configure(role: str, replica: int, environ: Mapping[str, str]) -> None:
    """Turn traces on if the environment names a collector. The SDK reads the other variables:
    sampler, headers, batches. Raises SettingsError."""
    global _tracer  # noqa: PLW0603 (as the logs: one for the process)
    if not _wanted(environ):
        return
    for name, value in list(os.environ.items()):
        if name.startswith("OTEL_") and not value:
            del os.environ[name]  # the SDK does not treat all empty variables as unset
    try:
        from opentelemetry.exporter.otlp.proto.http.trace_exporter import (  # noqa: PLC0415
            OTLPSpanExporter,
        )
        from opentelemetry.sdk import resources, trace  # noqa: PLC0415
        from opentelemetry.sdk.trace.export import BatchSpanProcessor  # noqa: PLC0415
    except ImportError as error:
        raise SettingsError(
            f"a trace collector is configured ({' or '.join(ENDPOINTS)}), but OpenTelemetry is not"
            " installed; in a checkout, run make venv (for .venv), pipx install --force"
            " '.[traces]' or pip install '.[traces]'"
        ) from error
    own = {
        "service.name": role,
        "service.namespace": "emporium",
        "service.instance.id": f"{role}-{replica}",
        "service.version": VERSION,
        # Without a host name, trace viewers mistake work after a response for clock skew.
        "host.name": socket.gethostname(),
    }
    # Attributes from the environment, such as OTEL_SERVICE_NAME, override those in `own`.
    named = resources.OTELResourceDetector().detect()
    try:
        provider = trace.TracerProvider(resource=resources.Resource.create(own).merge(named))
        provider.add_span_processor(BatchSpanProcessor(OTLPSpanExporter()))
    except ValueError as error:
        _log.warning(f"tracing is disabled: an OTEL_ variable is invalid: {error}")
        return
    PROCESS.on_stop(provider.shutdown)
    _tracer = Tracer(provider)


def _wanted(environ: Mapping[str, str]) -> bool:
    """Whether the environment asks for traces that this process can send.

    As OpenTelemetry specifies, an empty variable is unset, letter case is irrelevant, the variable
    for traces overrides the general one, and an unknown value is ignored with a warning."""
    off = environ.get("OTEL_SDK_DISABLED", "").lower() == "true"
    if off or not any(environ.get(name) for name in ENDPOINTS):
        return False
    exporters = _known_values(environ, EXPORTER, KNOWN_EXPORTERS) or ["otlp"]
    for exporter in exporters:
        if exporter not in {"otlp", "none"}:
            _log.warning(f"{EXPORTER}: ignoring {exporter}; only otlp is supported")
    return "otlp" in exporters and _uses_http(environ)


def _uses_http(environ: Mapping[str, str]) -> bool:
    """Whether the collector is reached over HTTP. A gRPC port would reject every export."""
    for name in PROTOCOLS:
        if protocols := _known_values(environ, name, ("http/protobuf", "grpc")):
            if protocols[0] == "grpc":
                _log.warning(
                    f"tracing is disabled: {name} is grpc; only http/protobuf is supported"
                )
            return protocols[0] != "grpc"
    return True


def _known_values(environ: Mapping[str, str], name: str, known: tuple[str, ...]) -> list[str]:
    """The known values in a comma-separated variable. Warns about the others."""
    values = [part.strip().lower() for part in environ.get(name, "").split(",")]
    for value in values:
        if value and value not in known:
            _log.warning(f"{name}: ignoring {value!r}; the default is {known[0]}")
    return [value for value in values if value in known]
