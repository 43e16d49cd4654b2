"""Keeps a worker's free memory in one place."""

from __future__ import annotations

import contextlib
import ctypes
import sys

_M_ARENA_MAX = -8  # mallopt(3)


def share_one_arena() -> None:
    """Call it before threads start. By default, glibc gives threads separate arenas, each of which
    fragments and keeps its own free memory. Under the GIL, they would save little contention."""
    if sys.platform == "linux":
        with contextlib.suppress(OSError, AttributeError):  # another C library
            ctypes.CDLL(None).mallopt(_M_ARENA_MAX, 1)
