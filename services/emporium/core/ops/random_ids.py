"""Generates unique random ids."""

import secrets
from typing import Final

from emporium.core.ops.clock import SYSTEM

_VERSION: Final = 7 << 76
_VARIANT: Final = 2 << 62


def new_suffix() -> str:
    """A random suffix that distinguishes a process from earlier processes of the same name."""
    return secrets.token_hex(16)


def new_request_id() -> str:
    """A new idempotency key. It is a version 7 UUID (RFC 9562, 5.7) as 32 hexadecimal digits: the
    time in ms, then 74 random bits. Keys therefore sort by time, so new keys are inserted next to
    each other in a database index, however large that index is."""
    stamp = SYSTEM.stamp_ms() % (1 << 48)
    random = secrets.randbits(12) << 64 | secrets.randbits(62)
    return f"{stamp << 80 | _VERSION | _VARIANT | random:032x}"
