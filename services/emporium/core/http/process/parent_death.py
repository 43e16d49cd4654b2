"""Makes a gunicorn worker exit when its master dies."""

import contextlib
import ctypes
import signal
import sys

_PR_SET_PDEATHSIG = 1  # prctl(2)


def die_with_parent() -> None:
    """On Linux, have the kernel kill this worker when the master dies, even by `kill -9`. That
    frees the port and leaves no orphaned worker running. Elsewhere the worker notices within a
    second."""
    if sys.platform == "linux":
        with contextlib.suppress(OSError, AttributeError):
            ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
