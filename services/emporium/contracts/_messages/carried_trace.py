"""The trace of a purchase, beside the messages that are about it."""

from __future__ import annotations

from emporium.replication.wire import Record


class CarriedTrace(Record, frozen=True):
    """What the receiver does for this request id belongs to the trace `context` (a W3C
    `traceparent`). It is pushed before the message that it is about, and rules ignore it."""

    request_id: str
    context: str
