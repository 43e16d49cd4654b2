"""How long a client pauses before a retry."""

import contextlib
import math
import random
from collections.abc import Iterator
from datetime import UTC
from email.utils import parsedate_to_datetime

from emporium.client.responses import HttpAnswer
from emporium.core.ops.clock import SYSTEM

PAUSE_S = 0.02
"""The limit of the first pause between two rounds over all frontends."""
MAX_RETRY_AFTER_S = 1.0
"""The limit of any pause."""


def pauses() -> Iterator[float]:
    """Yield pauses that double up to the limit. Jitter keeps callers from retrying together."""
    # Forked workers can share the state of the default generator.
    jitter, limit_s = random.SystemRandom(), PAUSE_S
    while True:
        yield jitter.uniform(limit_s / 2, limit_s)
        limit_s = min(2 * limit_s, MAX_RETRY_AFTER_S)


def retry_after_s(answer: HttpAnswer | None) -> float | None:
    """`Retry-After` in seconds, or None if it is missing or invalid. A proxy may send a date."""
    text = "" if answer is None else answer.headers.get("Retry-After", "")
    with contextlib.suppress(ValueError):
        return seconds if math.isfinite(seconds := float(text)) else None
    with contextlib.suppress(ValueError, OverflowError):
        # Count from the server's time, because the local clock may be wrong.
        sent = answer and answer.headers.get("Date")
        return _seconds_of(text) - (_seconds_of(sent) if sent else SYSTEM.stamp_ms() / 1000)
    return None


def _seconds_of(http_date: str) -> float:
    date = parsedate_to_datetime(http_date)
    return date.replace(tzinfo=date.tzinfo or UTC).timestamp()
