"""The errors that any request can get. After a definite failure, that attempt had no effect."""

from emporium.core.replication.wire import Int64, Record

RETRY_AFTER_MS = 1_000
"""The default time that a rejected caller should wait before a retry. Clients receive it in whole
seconds, in the header `Retry-After`."""


class NotLeader(Record, frozen=True):
    """A definite failure: this replica does not lead. `leader` is the leader of `epoch`, or -1 if
    it is unknown. HTTP 421."""

    leader: Int64
    epoch: Int64


class Overloaded(Record, frozen=True):
    """A definite failure: a bounded queue or table is full. HTTP 503 with Retry-After."""

    retry_after_ms: Int64 = RETRY_AFTER_MS


class OutcomeUnknown(Record, frozen=True):
    """The request may have taken effect. Retry it with the same idempotency key. HTTP 503."""

    request_id: str


class Unavailable(Record, frozen=True):
    """A definite failure: this replica cannot serve now, for this `reason`. HTTP 503."""

    reason: str


class Malformed(Record, frozen=True):
    """A definite failure: `field` is invalid, and `reason` says why. HTTP 400."""

    field: str
    reason: str


class LevelTooLow(Record, frozen=True):
    """A definite failure: the request needs the feature level `required`. HTTP 409."""

    required: Int64
