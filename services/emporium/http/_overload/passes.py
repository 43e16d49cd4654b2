"""Lets many concurrent orders go through each stage of the frontend together.

They are read, parsed, validated, sent and answered in separate iterations of the event loop. A
short stage that repeats without system calls stays in the CPU's caches, and runs much faster.
"""

from __future__ import annotations

import types
from collections.abc import Generator
from contextvars import ContextVar
from typing import Final

MIN_ORDERS: Final = 8
"""Fewer concurrent orders would only wait for the additional iterations."""
IN_PASSES: Final = ContextVar("in passes", default=False)


@types.coroutine
def next_pass() -> Generator[None, None, None]:
    """End a stage of the current request."""
    if IN_PASSES.get():
        yield
