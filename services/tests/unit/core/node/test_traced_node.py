"""Spans at the edges: what never ends by itself, what is sent on, and what isn't traced."""

from types import SimpleNamespace
from typing import Any

import pytest
from opentelemetry.sdk.trace import ReadableSpan, TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.trace import StatusCode

from emporium.core.contracts.messages.batches import Decided, SubmitBatch
from emporium.core.contracts.messages.carried_trace import CarriedTrace
from emporium.core.contracts.messages.catalog_requests import (
    BUY,
    Take,
    TakeDecided,
    TakeStock,
)
from emporium.core.contracts.messages.failures import NotLeader, OutcomeUnknown, Unavailable
from emporium.core.contracts.messages.order_requests import Purchase, PurchaseRefused
from emporium.core.node import traced_node
from emporium.core.node.traced_node import TracedNode
from emporium.core.ops.telemetry.tracing import Tracer
from emporium.core.replication import wire
from emporium.core.replication.effects import Effects, Persist, Pushed, Reply, Request
from emporium.core.replication.messages import COMMAND, Entry, Invalidate

CONTEXT = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
TAKE = TakeStock("4", 1, BUY, "a-request-id", "group", 1, 0)
PURCHASE = Purchase("4", 1, BUY, "a-request-id", forwarded=False)
ATTEMPT = SubmitBatch(1, (PURCHASE,), "group", 1, 0)


class Waits:
    """Stands for a request of a trace."""

    def __init__(self, trace_id: str) -> None:
        self.trace_id = trace_id


class ScriptedNode:
    """A leader whose steps have given effects."""

    def __init__(self) -> None:
        self.core = SimpleNamespace(
            replica=SimpleNamespace(id=0, leading=True, durable=0, commit=0)
        )
        self.epoch = 3
        self.visible_index = 0
        self.effects = Effects()
        self.waits_for_disk = self.wake_at = self.status = self.awaits = None

    def step(self, *_: object) -> Effects:
        """The next effects."""
        effects, self.effects = self.effects, Effects()
        return effects


class Bench:
    """A traced node over a scripted one, and its ended spans."""

    def __init__(self) -> None:
        self.ended = InMemorySpanExporter()
        provider = TracerProvider()
        provider.add_span_processor(SimpleSpanProcessor(self.ended))
        self.node = ScriptedNode()
        node: Any = self.node
        self.traced = TracedNode(node, "catalog", Tracer(provider))

    def step(self, *events: object) -> Effects:
        """Step once."""
        return self.traced.step(events, 0.0, 0)

    def append(self, index: int) -> None:
        """Step with an entry of the take."""
        entry = Entry(3, index, COMMAND, wire.encode(Take(TAKE, 0)), "")
        self.node.effects = Effects(persist=Persist(entries=[entry]))
        self.step(Pushed("order", 0, (CarriedTrace("a-request-id", CONTEXT), ATTEMPT)))

    def spans(self, name: str) -> list[ReadableSpan]:
        """The ended spans of this name."""
        return [span for span in self.ended.get_finished_spans() if span.name == name]


@pytest.fixture
def bench() -> Bench:
    """A bench without a span."""
    return Bench()


def test_an_entry_whose_leadership_is_over_ends_its_span(bench: Bench) -> None:
    """Whether it is committed is known elsewhere."""
    bench.append(7)
    assert bench.spans("catalog/append") == []
    bench.node.core.replica.leading = False
    bench.step()
    assert len(bench.spans("catalog/append")) == 1


def test_a_lease_that_runs_out_ends_its_invalidation(bench: Bench) -> None:
    """The span says so: it explains a slow purchase."""
    bench.append(7)
    bench.node.effects = Effects(to_holders=[("cache-0", Invalidate("session", 7, ("item:4",)))])
    bench.node.core.replica.commit = 7
    bench.step()
    assert bench.spans("catalog/invalidate") == []
    bench.node.visible_index = 7
    bench.step()
    (span,) = bench.spans("catalog/invalidate")
    assert span.attributes is not None
    assert span.attributes["emporium.lease"] == "ran out"


@pytest.mark.parametrize(
    ("answer", "reason", "status"),
    [
        (PurchaseRefused("out_of_stock"), "out_of_stock", StatusCode.UNSET),
        (NotLeader(1, 3), None, StatusCode.UNSET),
        (Unavailable("no majority"), None, StatusCode.ERROR),
        (OutcomeUnknown("a-request-id"), None, StatusCode.ERROR),
    ],
)
def test_the_answer_ends_the_span(
    bench: Bench, answer: object, reason: str | None, status: StatusCode
) -> None:
    """With its reason; as an error only where the replica couldn't serve the request."""
    waits = Waits(CONTEXT)
    bench.node.effects = Effects(replies=[Reply(waits, answer)])
    bench.step(Request(waits, PURCHASE, 0.0))
    (span,) = bench.spans("catalog/Purchase")
    assert span.attributes is not None
    assert span.attributes["emporium.answer"] == type(answer).__name__
    assert span.attributes.get("emporium.reason") == reason
    assert span.status.status_code is status


def test_the_span_of_an_attempt_ends_with_its_outcome(bench: Bench) -> None:
    bench.append(7)
    decided = TakeDecided(1, "", Decided((PurchaseRefused("out_of_stock"),)))
    bench.node.effects = Effects(pushes={("order", 0): [decided]})
    assert not bench.spans("catalog/SubmitBatch")
    bench.step()
    (span,) = bench.spans("catalog/SubmitBatch")
    assert span.attributes["emporium.reason"] == "out_of_stock"


def test_the_trace_is_sent_on(bench: Bench) -> None:
    """With a take that is pushed, before it, and with a purchase that is forwarded."""
    bench.node.effects = Effects(pushes={("catalog", 0): [ATTEMPT]})
    effects = bench.step(Request(Waits(CONTEXT), PURCHASE, 0.0))
    carried, take = effects.pushes["catalog", 0]
    assert isinstance(carried, CarriedTrace)
    assert carried.context[:36] == CONTEXT[:36]
    assert carried.context != CONTEXT  # it names the span here
    assert take == ATTEMPT
    assert bench.traced.context_for(PURCHASE) == carried.context


def test_a_purchase_without_a_trace_has_no_span(bench: Bench) -> None:
    """Nor does it send one on."""
    bench.node.effects = Effects(pushes={("catalog", 0): [ATTEMPT]})
    effects = bench.step(Request(Waits("an-id"), PURCHASE, 0.0))
    assert effects.pushes["catalog", 0] == [ATTEMPT]
    assert bench.traced.context_for(PURCHASE) == ""


def test_what_is_remembered_is_bounded(bench: Bench, monkeypatch: pytest.MonkeyPatch) -> None:
    """Requests that are never answered don't fill the memory."""
    monkeypatch.setattr(traced_node, "MOST", 2)
    for number in range(5):
        purchase = Purchase("4", 1, BUY, f"request-{number}", forwarded=False)
        bench.step(Request(Waits(CONTEXT), purchase, 0.0))
    known = [bench.traced.context_for(SimpleNamespace(request_id=f"request-{n}")) for n in range(5)]
    assert [bool(each) for each in known] == [False, False, False, True, True]


@pytest.mark.parametrize("broken", ["_keep", "_end"])
def test_an_error_in_a_trace_loses_no_reply(broken: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """It would stop the replica."""
    monkeypatch.setattr(traced_node, broken, None)
    bench, waits = Bench(), Waits(CONTEXT)
    bench.node.effects = effects = Effects(replies=[Reply(waits, "sold")])
    assert bench.step(Request(waits, PURCHASE, 0.0)) is effects
