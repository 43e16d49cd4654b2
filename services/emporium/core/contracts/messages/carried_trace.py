"""The message that propagates a purchase's trace context between replicas."""

from emporium.core.replication.wire import Record


class CarriedTrace(Record, frozen=True):
    """Tells the receiver that its work on the purchase with the idempotency key `request_id`
    belongs to the trace `context`, a W3C `traceparent`. This record is sent before the message that
    it traces, and the catalog and order services ignore it."""

    request_id: str
    context: str
