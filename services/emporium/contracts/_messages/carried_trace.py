"""The message that propagates a purchase's trace context between replicas."""

from __future__ import annotations

from emporium.replication.wire import Record


class CarriedTrace(Record, frozen=True):
    """Assigns the receiver's work for this idempotency key to the trace `context`, a W3C
    `traceparent`. It is pushed before the traced message, and the services ignore it."""

    request_id: str
    context: str
