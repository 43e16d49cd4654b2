"""Moves concurrent orders through each stage of the frontend in batches.

The stages are reading, parsing, validating, sending and responding. Each runs for all orders in its
own iteration of the event loop, called a *pass*. The code of a short stage that repeats without
system calls stays in the CPU's caches, and so runs much faster.
"""

import asyncio
import types
from collections.abc import Generator
from contextvars import ContextVar
from typing import Any, Final

MIN_ORDERS: Final = 8
"""The number of concurrent orders at which batching starts. With fewer orders, the additional loop
iterations would only add latency."""
IN_PASSES: Final = ContextVar("in passes", default=False)


@types.coroutine
def next_pass() -> Generator[None]:
    """End a stage of the current request, by yielding to the loop if `IN_PASSES` is set."""
    if IN_PASSES.get():
        yield


def shared_result() -> asyncio.Future[Any]:
    """A result for which all requests of a pass can wait."""
    return asyncio.get_running_loop().create_future()
