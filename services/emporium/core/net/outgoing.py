"""Encodes outgoing messages, and counts and logs those that cannot be sent.

Every message should be bounded: snapshot parts and batches of log entries or ledger rows have byte
limits, and commands are checked before they are appended. A message that is still too large would
fail on every retry, and its receiver would silently wait forever. Such messages are therefore
counted in the process's status (`unsendable_messages`), which has an alert.
"""

import threading

from msgspec.structs import replace

from emporium.core.contracts.messages.failures import Unavailable
from emporium.core.net import frames
from emporium.core.net.frames import Answered, FrameError
from emporium.core.ops.clock import SYSTEM, Clock
from emporium.core.ops.telemetry import logs

SILENCE_MS = 60_000.0
"""The minimum time between log lines for one message type, since failed messages are retried."""

_log = logs.logger("outgoing")


class Outgoing:
    """Encodes outgoing records as frame bodies. Thread-safe."""

    def __init__(self, clock: Clock = SYSTEM) -> None:
        """`unsendable` counts the messages that could not be packed."""
        self.unsendable = 0
        self._clock = clock
        self._lock = threading.Lock()
        self._logged: dict[str, float] = {}  # the last log time of each of the few message types

    def pack(self, record: object, target: str) -> bytes | None:
        """Encode a record for `target`. If that fails, count it and return None. A response that
        cannot be encoded is instead replaced with an error response, because its caller is
        waiting."""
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
"""The process-wide instance."""


def _kind(record: object) -> str:
    """The name of the record that an envelope, a request or a response carries."""
    inner = getattr(record, "message", None) or getattr(record, "payload", None)
    return type(record if inner is None else inner).__name__
