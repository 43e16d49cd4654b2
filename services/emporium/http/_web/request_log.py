"""Writes the log lines of answered requests in batches, after their responses.

By itself, a line costs half as much as its order. A killed process loses its last lines.
"""

from __future__ import annotations

import asyncio
import contextvars
import logging
from typing import Final

from emporium.ops.clock import SYSTEM
from emporium.ops.coroutines import on_loop
from emporium.ops.telemetry import logs

MESSAGE: Final = "answered"
DELAY_MS: Final = 50.0

log = logs.logger("web")
_waiting: list[tuple[int, int, str, dict[str, object]]] = []  # level, time, trace, fields


def add(level: int, fields: dict[str, object]) -> None:
    """Log the current request: in a thread at once, and on the event loop soon."""
    if not on_loop():
        log.log(level, MESSAGE, extra=logs.fields(**fields))
        return
    if not _waiting:
        asyncio.get_running_loop().call_later(DELAY_MS / 1000, flush, context=contextvars.Context())
    _waiting.append((level, SYSTEM.stamp_ms(), logs.trace_id(), fields))


def flush() -> None:
    """Write the waiting lines. For the thread of the event loop."""
    lines, _waiting[:] = list(_waiting), []
    with logs.traced(""), logs.one_write():
        for level, stamp_ms, trace, fields in lines:
            record = logging.LogRecord(log.name, level, "", 0, MESSAGE, (), None)
            record.created, record.fields = stamp_ms / 1000, fields
            logs.bind_trace(trace)
            log.handle(record)
