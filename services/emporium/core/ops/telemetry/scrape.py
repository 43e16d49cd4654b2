"""Reads the status and metrics of another process from its health port."""

import json
import re
from collections import Counter
from typing import Any

from emporium.core.ops.json_client import get_body

STATUS_TIMEOUT_S = 1.0
"""The default timeout of a request. A paused process accepts connections but never responds."""
_EVENT = re.compile(r'^emporium_events_total\{.*event="([^"]*)".*\} ([0-9.e+]+)$', re.MULTILINE)
_ROUTE = re.compile(r'^emporium_requests_total\{.*route="([^"]*)".*\} ([0-9.e+]+)$', re.MULTILINE)
_VERSION = re.compile(r'^emporium_build_info\{version="([0-9]+)\.([0-9]+)', re.MULTILINE)
_METRIC = re.compile(
    r'^([a-z_]+)(?:\{id="[0-9]+",(?:le="([^"]+)",)?role="[a-z]+"\})? ([0-9.e+]+)$', re.MULTILINE
)


def read_status(health: str, timeout_s: float = STATUS_TIMEOUT_S) -> dict[str, Any] | None:
    """Fetch a process's status from its health address (host:port). Returns None if the response is
    missing or is not a JSON object."""
    try:
        status = json.loads(_get_text(health, "/status", timeout_s))
    except ValueError:
        return None
    return status if isinstance(status, dict) else None


def read_event_counts(health: str, timeout_s: float = STATUS_TIMEOUT_S) -> dict[str, int]:
    """The number of events of each kind, from the metrics of a process."""
    found = _EVENT.findall(_get_text(health, "/metrics", timeout_s))
    return {event: int(float(count)) for event, count in found}


def read_request_counts(health: str, timeout_s: float = STATUS_TIMEOUT_S) -> Counter[str]:
    """The number of completed HTTP requests of each route, from the metrics of a process."""
    counts: Counter[str] = Counter()
    for route, count in _ROUTE.findall(_get_text(health, "/metrics", timeout_s)):
        counts[route] += int(float(count))
    return counts


def read_metrics(health: str, timeout_s: float = STATUS_TIMEOUT_S) -> dict[str, float]:
    """A process's metrics by name, except those with labels such as an event or route. A histogram
    bucket's key is its name and upper bound."""
    found = _METRIC.findall(_get_text(health, "/metrics", timeout_s))
    return {f"{name} {bound}".strip(): float(value) for name, bound, value in found}


def read_release(health: str, timeout_s: float = STATUS_TIMEOUT_S) -> tuple[int, int] | None:
    """The major and minor version of a process's release, or None if it does not respond."""
    found = _VERSION.search(_get_text(health, "/metrics", timeout_s))
    return (int(found[1]), int(found[2])) if found else None


def _get_text(health: str, path: str, timeout_s: float) -> str:
    """Fetch `path` from a health address, and return the body; empty if there is no response."""
    host, _, port = health.rpartition(":")
    return get_body(host.strip("[]"), int(port), path, timeout_s)[1].decode("utf-8", "replace")
