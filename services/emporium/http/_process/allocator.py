"""Keeps glibc's heap from fragmenting, which would let a worker grow for hours."""

from __future__ import annotations

import contextlib
import ctypes
import sys

_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD, _M_ARENA_MAX = -1, -3, -8  # mallopt(3)
_OPTIONS = {
    # Each arena keeps its own free memory. Under the GIL, more would save little contention.
    _M_ARENA_MAX: 1,
    # A large dict whose keys change is rebuilt regularly. In the heap, each copy leaves a hole.
    _M_MMAP_THRESHOLD: 512 * 1024,
    # Setting the mmap threshold fixes the trim threshold at 128 KiB. Raise it, or every batch would
    # shrink the heap.
    _M_TRIM_THRESHOLD: 4 * 1024 * 1024,
}


def limit_fragmentation() -> None:
    """Configure glibc's allocator. Call this before any thread starts."""
    if sys.platform == "linux":
        with contextlib.suppress(OSError, AttributeError):  # the C library is not glibc
            for option, value in _OPTIONS.items():
                ctypes.CDLL(None).mallopt(option, value)
