"""The headers of answers to reads and writes: Server-Timing, Cache-Status, Cache-Control."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from emporium.frontend.routing.reading import ReadResult

HIT: Final = "emporium; hit"
MISS: Final = "emporium; fwd=miss"
PASSED: Final = "emporium; fwd=bypass"
"""No copy was looked for: the cache mode has none, or the read level needs none."""
NO_STORE: Final = {"Cache-Control": "no-store"}


def write_headers(timings: Mapping[str, float], took_ms: float) -> dict[str, str]:
    """Those of an answer to a write: the ms of this frontend, and of each tier behind it."""
    tiers = [f"{tier};dur={took:.3f}" for tier, took in timings.items()]
    return {"Server-Timing": ", ".join([f"frontend;dur={took_ms:.3f}", *tiers]), **NO_STORE}


def read_headers(read: ReadResult, took_ms: float) -> dict[str, str]:
    """Those of an answer to a read, which also say whether a copy has answered."""
    headers = write_headers(read.timings, took_ms)
    headers["Cache-Status"] = HIT if read.hit else MISS if read.key else PASSED
    return headers
