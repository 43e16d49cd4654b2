"""The revision in a heartbeat: text that identifies a replica's program and settings.

A replica with a simulated storage delay appends the delay to its revision, so that frontends can
extend their timeouts without a setting of their own.
"""

import re
from typing import Final

_SUFFIX: Final = ";store-delay-ms="
_DELAY: Final = re.compile(_SUFFIX + r"([0-9]{1,5})\Z")


def with_store_delay(revision: str, delay_ms: int) -> str:
    """Append the simulated storage delay to a revision, unless the delay is 0."""
    return f"{revision}{_SUFFIX}{delay_ms}" if delay_ms else revision


def store_delay_of(revision: str) -> int:
    """The delay in ms that a revision announces; 0 if there is none."""
    found = _DELAY.search(revision)
    return int(found[1]) if found else 0
