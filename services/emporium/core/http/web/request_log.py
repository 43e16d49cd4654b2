"""Writes the request log in batches, after the responses have been sent.

Writing each line separately costs half as much as handling an order. The drawback is that a killed
process loses its last lines.
"""

import asyncio
import contextvars
import logging
from typing import Final

from msgspec import Struct

from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.coroutines import on_loop
from emporium.core.ops.telemetry import logs
from emporium.core.ops.telemetry.key_digests import key_digest

MESSAGE: Final = "answered"
DELAY_MS: Final = 50.0

log = logs.logger("web")


class Answer(Struct, gc=False):
    """The data of one request's log line."""

    method: str
    route: str
    status: int
    took_ms: float
    key: str
    key_is_public: bool

    def fields(self) -> dict[str, object]:
        """Return the log line's fields. A secret idempotency key is replaced by its digest."""
        return {
            "method": self.method,
            "route": self.route,
            "status": self.status,
            "ms": round(self.took_ms, 1),
            "purchase": self.key if self.key_is_public else key_digest(self.key),
        }


_waiting: list[tuple[int, int, str, Answer]] = []  # level, time, trace id and data


def add(level: int, answer: Answer) -> None:
    """Log the current request: immediately in a thread, or with the next batch on the event
    loop."""
    if not on_loop():
        if logs.wanted(log, level, MESSAGE):
            log.log(level, MESSAGE, extra=logs.fields(**answer.fields()))
        return
    if not _waiting:
        asyncio.get_running_loop().call_later(DELAY_MS / 1000, flush, context=contextvars.Context())
    _waiting.append((level, SYSTEM.stamp_ms(), logs.trace_id(), answer))


def flush() -> None:
    """Write the buffered log lines. Call this only in the event loop's thread."""
    lines, _waiting[:] = list(_waiting), []
    levels = [line[0] for line in lines]
    wanted = [each for each in set(levels) if logs.wanted(log, each, MESSAGE, levels.count(each))]
    if not wanted:
        return
    with logs.traced(""), logs.one_write():
        for level, stamp_ms, trace, answer in lines:
            if level in wanted:
                record = logging.LogRecord(log.name, level, "", 0, MESSAGE, (), None)
                record.created, record.fields = stamp_ms / 1000, answer.fields()
                logs.bind_trace(trace)
                log.handle(record)
