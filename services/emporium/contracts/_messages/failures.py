"""Answers that any request may get instead of its own. Each says whether it is definite."""

from __future__ import annotations

from emporium.replication.wire import Int64, Record

RETRY_AFTER_MS = 1_000
"""After which a refused caller may come back, unless its error says otherwise. Clients read it in
whole seconds, in the header `Retry-After`."""


class NotLeader(Record, frozen=True):
    """Surely not done: this replica doesn't lead. `leader` (-1: unknown) led in `epoch`. HTTP
    421."""

    leader: Int64
    epoch: Int64


class Overloaded(Record, frozen=True):
    """Surely not done: a bounded queue is full. HTTP 503 + Retry-After."""

    retry_after_ms: Int64 = RETRY_AFTER_MS


class OutcomeUnknown(Record, frozen=True):
    """It may or may not be done: ask again under the same request id. HTTP 503."""

    request_id: str


class Unavailable(Record, frozen=True):
    """Surely not done: this replica can't serve now, for this `reason`. HTTP 503."""

    reason: str


class Malformed(Record, frozen=True):
    """Surely not done: `field` breaks the rule that `reason` states. HTTP 400."""

    field: str
    reason: str


class LevelTooLow(Record, frozen=True):
    """Not executed: the request needs the feature level `required`. HTTP 409."""

    required: Int64
