"""What this process sends, as bodies of frames; what can't be sent is counted and logged.

Everything that travels is bounded: parts of a state, batches of entries and of sales by bytes,
commands before they are appended. A message that is too large all the same would be too large each
time it is repeated, and its receiver would wait for ever without a sign. So it is counted for the
process, shown in its status (`unsendable_messages`) and alerted.
"""

from __future__ import annotations

import threading

from msgspec.structs import replace

from emporium.contracts._messages.failures import Unavailable
from emporium.net import frames
from emporium.net.frames import Answered, FrameError
from emporium.ops.clock import SYSTEM, Clock
from emporium.ops.telemetry import logs

SILENCE_MS = 60_000.0
"""Between two lines about messages of one kind: what can't be sent is tried again and again."""

_log = logs.logger("outgoing")


class Outgoing:
    """Packs what is sent. Safe for several threads."""

    def __init__(self, clock: Clock = SYSTEM) -> None:
        """`unsendable` counts the messages that could not be packed."""
        self.unsendable = 0
        self._clock = clock
        self._lock = threading.Lock()
        self._logged: dict[str, float] = {}  # by kind of message, of which there are few

    def pack(self, record: object, target: str) -> bytes | None:
        """The body of a frame for `target`; None, counted, when it can't be sent. An answer becomes
        one that says so, for its caller waits."""
        try:
            return frames.pack(record)
        except FrameError as error:
            kind = _kind(record)
            self._count(kind, target, error)
        if isinstance(record, Answered):
            reason = f"The {kind} response exceeds the message size limit."
            return frames.pack(replace(record, payload=Unavailable(reason)))
        return None

    def _count(self, kind: str, target: str, error: FrameError) -> None:
        now = self._clock.now_ms()
        with self._lock:
            self.unsendable += 1
            silent = now - self._logged.get(kind, -SILENCE_MS) < SILENCE_MS
            if not silent:
                self._logged[kind] = now
        if not silent:
            details = logs.fields(kind=kind, to=target, reason=error)
            _log.error("cannot send a message", extra=details)


PROCESS = Outgoing()
"""That of this process."""


def _kind(record: object) -> str:
    """The name of the record that an envelope, a request or an answer carries."""
    inner = getattr(record, "message", None) or getattr(record, "payload", None)
    return type(record if inner is None else inner).__name__
