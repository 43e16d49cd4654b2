"""Wraps a node while tracing is enabled, and derives spans from its events and effects.

For a traced purchase, the leader of each group records:

- a span for the request (`order/Purchase`, `catalog/SubmitBatch`), from the step that receives the
  request until the reply;
- a span for its log entry (`append`), until a majority has it on disk, with an event for each
  replica that has persisted it;
- in the catalog, a span for each lease holder (`invalidate`), until the holder has dropped its
  cache entry or its lease has expired.

A purchase is identified by its idempotency key (`request_id`), which its messages and entries
already carry. Neither the core nor the services therefore know about tracing. Other traced requests
get only the first span.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

from emporium.core.contracts.messages.batches import Decided, SubmitBatch
from emporium.core.contracts.messages.carried_trace import CarriedTrace
from emporium.core.contracts.messages.catalog_requests import (
    Change,
    Take,
    TakeDecided,
)
from emporium.core.contracts.messages.ledger_rows import RecordRows
from emporium.core.contracts.messages.order_requests import OrderRecorded, RecordSales
from emporium.core.contracts.messages.shop_requests import (
    ItemCommand,
    OrderBatch,
    OrderCommand,
)
from emporium.core.ledger.received_rows import rows_in
from emporium.core.node.node import Node
from emporium.core.ops import errors
from emporium.core.ops.telemetry import logs
from emporium.core.ops.telemetry.best_effort import best_effort
from emporium.core.ops.telemetry.key_digests import key_digest
from emporium.core.ops.telemetry.tracing import Tracer, context_of, prefixed, sampled
from emporium.core.replication import wire
from emporium.core.replication.effects import Effects, FromLeaseHolder, Pushed, Received, Request
from emporium.core.replication.messages import COMMAND, Appended, Entry, Invalidate, Invalidated

if TYPE_CHECKING:
    from opentelemetry.trace import Span

MOST: Final = 4_096
"""The maximum size of each table of open spans or trace contexts. The oldest entry is evicted."""


@dataclass(slots=True)
class _Append:
    """The span of an entry that isn't committed yet."""

    index: int
    span: Span
    holders: set[int] = field(default_factory=set)  # replicas that have it on disk

    def observe(self, replica: int) -> None:
        """Note that a replica has the entry on disk."""
        if replica not in self.holders:
            self.holders.add(replica)
            self.span.add_event("on disk", {"emporium.replica": replica})


class TracedNode:
    """Steps a node, and records spans for its traced requests."""

    def __init__(self, node: Node, role: str, tracer: Tracer) -> None:
        self._node, self._role, self._tracer = node, role, tracer
        self.waits_for_disk, self.wake_at = node.waits_for_disk, node.wake_at
        self.status, self.awaits = node.status, node.awaits
        self._contexts: dict[str, str] = {}  # trace contexts by idempotency key
        # Open request spans by correlation id. An attempt that was pushed to the catalog has none,
        # so its number is used instead.
        self._requests: dict[object, Span] = {}
        self._appends: list[_Append] = []
        self._invalidations: dict[tuple[str, int], Span] = {}  # by holder and index
        self._committing: dict[int, str] = {}  # contexts by index, until the entry is visible

    def context_for(self, payload: object) -> str:
        """The trace context for a request that this replica forwards."""
        return self._contexts.get(getattr(payload, "request_id", ""), "") or logs.trace_id()

    def step(self, events: Sequence[Any], now_ms: float, clock_ms: int) -> Effects:
        """See `Node.step`."""
        for event in events:
            self._received(event)
        effects = self._node.step(events, now_ms, clock_ms)
        if self._contexts or self._requests:
            self._log(effects)
            self._caches(effects)
            self._messages(effects)
        return effects

    # --- the events of a step ---

    @best_effort
    def _received(self, event: object) -> None:
        match event:
            case Request(correlation_id=correlation_id, payload=payload):
                context = getattr(correlation_id, "trace_id", "")
                if sampled(context):
                    self._begin(correlation_id, payload, context)
            case Pushed(messages=messages):
                for message in messages:
                    if isinstance(message, CarriedTrace) and sampled(message.context):
                        _keep(self._contexts, message.request_id, message.context)
                    elif isinstance(message, SubmitBatch):
                        self._requested(message)
            case Received(envelope=envelope) if isinstance(envelope.message, Appended):
                for append in self._appends if envelope.message.accepted else ():
                    if append.index <= envelope.message.match:
                        append.observe(envelope.sender)
            case FromLeaseHolder(message=Invalidated(holder=holder, index=index)):
                _end(self._invalidations, (holder, index))

    def _requested(self, attempt: SubmitBatch) -> None:
        for key in self._traced_keys(attempt):
            self._begin(attempt.number, attempt, self._contexts[key], key)

    def _traced_keys(self, attempt: SubmitBatch) -> list[str]:
        """A frontend sends a traced write alone."""
        return [x.request_id for x in attempt.writes[:1] if x.request_id in self._contexts]

    def _begin(self, key: object, payload: object, context: str, request_id: str = "") -> None:
        """Begin a request's span, which becomes the parent of the purchase's later spans."""
        request_id = request_id or getattr(payload, "request_id", "")
        name = f"{self._role}/{type(payload).__name__}"
        epoch, digest = self._node.epoch, key_digest(request_id)
        span = self._tracer.begin(name, "server", context, epoch=epoch, request_id=digest)
        _keep(self._requests, key, span)
        if request_id:
            _keep(self._contexts, request_id, context_of(span))

    # --- the effects of a step ---

    @best_effort
    def _log(self, effects: Effects) -> None:
        """Begin spans for a leader's new entries. End them at commit, or when it stops leading."""
        replica = self._node.core.replica
        entries = effects.persist.entries if effects.persist and replica.leading else ()
        for entry in entries:
            for request_id in _request_ids(entry):
                if context := self._contexts.get(request_id):
                    own = {"epoch": entry.epoch, "index": entry.index, "entries": len(entries)}
                    span = self._tracer.begin(f"{self._role}/append", "inner", context, **own)
                    self._appends.append(_Append(entry.index, span))
                    _keep(self._committing, entry.index, context)
        waiting = []
        for append in self._appends:
            if append.index <= replica.durable:
                append.observe(replica.id)
            if append.index <= replica.commit or not replica.leading:
                append.span.end()
            else:
                waiting.append(append)
        self._appends = waiting

    @best_effort
    def _caches(self, effects: Effects) -> None:
        """Begin spans for invalidations, and end those whose index has become visible."""
        for holder, message in effects.to_holders:
            if isinstance(message, Invalidate) and message.index in self._committing:
                context, key = self._committing[message.index], (holder, message.index)
                if key not in self._invalidations:  # otherwise this is a retransmission
                    name = f"{self._role}/invalidate"
                    span = self._tracer.begin(
                        name, "client", context, holder=holder, index=message.index
                    )
                    _keep(self._invalidations, key, span)
        visible = self._node.visible_index
        for index in [index for index in self._committing if index <= visible]:
            del self._committing[index]
        for key in [key for key in self._invalidations if key[1] <= visible]:
            _end(self._invalidations, key, lease="ran out")

    @best_effort
    def _messages(self, effects: Effects) -> None:
        """Attach trace contexts to orders pushed to the catalog, and end the spans of completed
        requests."""
        for messages in effects.pushes.values():
            for message in tuple(messages):
                match message:
                    case SubmitBatch():
                        for key in self._traced_keys(message):
                            carried = CarriedTrace(key, self._contexts[key])
                            messages.insert(messages.index(message), carried)
                    case TakeDecided(number=number, outcome=Decided(outcomes=[outcome])):
                        self._answered(number, outcome)
                    case TakeDecided(number=number, outcome=outcome):
                        self._answered(number, outcome)
        for reply in effects.replies:
            self._answered(reply.correlation_id, reply.payload)

    def _answered(self, key: object, answer: object) -> None:
        """End the span of a request: as an error if this replica couldn't serve it."""
        if (span := self._requests.get(key)) is None:
            return
        error, reason = errors.of_failure(answer), getattr(answer, "reason", "")
        if isinstance(error, errors.ServiceError):
            self._tracer.fail(span, type(error).__name__, error.detail)
            reason = ""  # the span's error description already contains the reason
        if isinstance(answer, OrderRecorded):
            span.set_attributes(prefixed({"order": answer.sale.number}))
        _end(self._requests, key, answer=type(answer).__name__, reason=reason)


def _keep(table: dict[Any, Any], key: object, value: object) -> None:
    """Store `value` under `key`, first evicting the oldest entry if `table` has `MOST` entries."""
    if len(table) >= MOST:
        del table[next(iter(table))]
    table[key] = value


def _end(table: dict[Any, Span], key: object, **attributes: str | int) -> None:
    """End the span of this key, if there is one."""
    span = table.pop(key, None)
    if span is not None:
        span.set_attributes(prefixed(attributes))
        span.end()


def _request_ids(entry: Entry) -> Iterable[str]:
    """The idempotency keys of the requests in an entry."""
    try:
        command = wire.decode(entry.command) if entry.kind == COMMAND else None
        return _request_ids_of(command)
    except wire.WireError, wire.Unsupported:  # the state machine reports it if the entry commits
        return ()


def _request_ids_of(command: object) -> Iterable[str]:
    match command:
        case OrderBatch(commands=commands):
            return [key for each in commands for key in _request_ids_of(each)]
        case Take(request=request) | Change(request=request) | ItemCommand(request=request):
            return (request.request_id,)
        case OrderCommand(submitted=submitted):
            return (submitted.request.request_id,)
        case RecordRows() | RecordSales():
            return [row.request_id for row, _ in rows_in(command)]
        case _:
            return ()
