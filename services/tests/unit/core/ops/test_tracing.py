"""Traces are off unless the standard variables name a collector."""

import sys

import pytest

from emporium.core.ops.errors import SettingsError
from emporium.core.ops.telemetry import tracing

COLLECTOR = {"OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:4318"}


@pytest.mark.parametrize(
    "environ",
    [
        {},
        {"OTEL_SERVICE_NAME": "shop"},
        COLLECTOR | {"OTEL_SDK_DISABLED": "true"},
        COLLECTOR | {"OTEL_TRACES_EXPORTER": "none"},
    ],
)
def test_traces_are_off(environ: dict[str, str]) -> None:
    """Then no part of a process gets a tracer."""
    tracing.configure("order", 0, environ)
    assert tracing.tracer() is None


@pytest.mark.parametrize(
    ("exporter", "general", "specific", "on", "warns"),
    [
        ("", "grpc", "http/protobuf", True, False),
        ("none", "grpc", "", False, False),
        ("OTLP", "HTTP/Protobuf", "", True, False),
        ("", "grpc", "", False, True),
        ("", "http/protobuf", "grpc", False, True),
        ("", "grpc", "typo", False, True),
        ("", "http/json", "", True, True),
        ("console, otlp", "", "", True, True),
        ("zipkin", "", "", False, True),
        ("typo", "", "", True, True),
    ],
)
def test_exporter_and_protocol(monkeypatch, exporter, general, specific, on, warns):
    """No value stops the process, and a value that cannot be honored gives a warning."""
    warnings = []
    monkeypatch.setattr(tracing._log, "warning", warnings.append)
    environ = COLLECTOR | {
        "OTEL_TRACES_EXPORTER": exporter,
        "OTEL_EXPORTER_OTLP_PROTOCOL": general,
        "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL": specific,
    }
    assert (tracing._wanted(environ), bool(warnings)) == (on, warns)


def test_a_missing_package_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    """An installation without the extra says what to install."""
    monkeypatch.setitem(sys.modules, "opentelemetry.sdk", None)
    with pytest.raises(SettingsError, match=r"pipx install --force '\.\[traces\]'"):
        tracing.configure("order", 0, COLLECTOR)


@pytest.mark.parametrize(
    ("context", "sampled"),
    [
        ("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", True),
        ("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00", False),
        ("an-id-of-the-callers", False),
        ("", False),
    ],
)
def test_only_a_sampled_context_has_spans(context: str, *, sampled: bool) -> None:
    """The caller has decided it for the whole trace."""
    assert tracing.sampled(context) is sampled
