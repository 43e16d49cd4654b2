"""Builds the `Server-Timing`, `Cache-Status` and `Cache-Control` response headers."""

from collections.abc import Mapping
from typing import Final

from emporium.roles.frontend.routing.reading import ReadResult

HIT: Final = "emporium; hit"
MISS: Final = "emporium; fwd=miss"
PASSED: Final = "emporium; fwd=bypass"
"""The cache was bypassed, because it is off or does not apply to this read."""
NO_STORE: Final = {"Cache-Control": "no-store"}


def write_headers(timings: Mapping[str, float], took_ms: float) -> dict[str, str]:
    """The response headers of a write. `took_ms` is the time spent in this frontend, and `timings`
    has the ms spent in each service behind it, such as the catalog."""
    tiers = [f"{tier};dur={took:.3f}" for tier, took in timings.items()]
    return {"Server-Timing": ", ".join([f"frontend;dur={took_ms:.3f}", *tiers]), **NO_STORE}


def read_headers(read: ReadResult, took_ms: float) -> dict[str, str]:
    """The response headers of a read, including `Cache-Status`."""
    headers = write_headers(read.timings, took_ms)
    headers["Cache-Status"] = HIT if read.hit else MISS if read.key else PASSED
    return headers
