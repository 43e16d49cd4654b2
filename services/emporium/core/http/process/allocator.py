"""Keeps glibc's heap from fragmenting, which would let a worker grow for hours."""

import contextlib
import ctypes
import sys

_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD, _M_ARENA_MAX = -1, -3, -8  # mallopt(3)
_OPTIONS = {
    # Use one arena, because each arena keeps its own free memory. More arenas would avoid little
    # lock contention, since the GIL already serializes the threads.
    _M_ARENA_MAX: 1,
    # Allocate large blocks with mmap. Python regularly reallocates a large dict whose keys change,
    # and on the heap each old copy would leave a hole.
    _M_MMAP_THRESHOLD: 512 * 1024,
    # Setting the mmap threshold pins the trim threshold at 128 KiB. Raise the trim threshold, or
    # glibc would shrink the heap after every batch of requests.
    _M_TRIM_THRESHOLD: 4 * 1024 * 1024,
}


def limit_fragmentation() -> None:
    """Configure glibc's allocator. Call this before any thread starts."""
    if sys.platform == "linux":
        with contextlib.suppress(OSError, AttributeError):  # the C library is not glibc
            for option, value in _OPTIONS.items():
                ctypes.CDLL(None).mallopt(option, value)
