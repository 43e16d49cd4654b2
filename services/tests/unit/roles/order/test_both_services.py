"""The catalog and order services together, under seeded faults.

The faults are lost and late messages, retries, failovers, dropped proposals and a lagging visible
index. Each group has one replica, whose log never loses a committed entry; the simulation covers
the whole protocol. At the end, every order must be in the ledger once, with its own idempotency key
and body, the two groups must agree, and every retry must get a response.
"""

import json
import random
from collections import Counter
from typing import Any

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import LedgerPart
from emporium.core.contracts.messages.failures import OutcomeUnknown, Overloaded
from emporium.core.contracts.messages.order_requests import (
    OrderRecorded,
    Purchase,
    PurchaseConflict,
    PurchaseRefused,
)
from emporium.core.ledger.json_text import BadState
from emporium.core.replication.effects import Answer, Call, CallReply, Pushed, Request, Seen
from emporium.roles.catalog.service import CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.ledger_follower import LedgerFollower
from emporium.roles.order.service import OrderService
from emporium.roles.order.state_machine import OrderState
from emporium.roles.order.submissions import Submissions
from tests.support.fakes.fake_context import FakeContext, Sent, heartbeat
from tests.support.in_memory.catalog_data import START
from tests.support.in_memory.restarts import restarted
from tests.support.sampling import sampled

DATA = json.dumps(
    {
        "items": [
            {"item": str(n), "title": "T", "topic": "load", "price": 100, "stock": 15}
            for n in range(1, 5)
        ],
        "ledger_chain": "",
    }
)
CLIENTS = 12  # request ids in use at a time; the window moves on
STEPS = 3_000


class Group:
    """A group of one with a log; a new leader may come on a fresh service over a restored state."""

    def __init__(self, kind: type, service: type) -> None:
        self.kind, self.service_kind = kind, service
        self.state = kind()
        self.state.start(DATA if kind is CatalogState else "")
        self.context = FakeContext(group=kind.__name__, clock=START, visible_index=0)
        self.service = service(self.state)

    def fail_over(self) -> None:
        """Another replica with the same committed log leads; what was in memory is gone."""
        old = self.context
        self.state = restarted(self.state)
        self.service = self.service_kind(self.state)
        self.context = FakeContext(
            group=old.group,
            clock=old.clock,
            now=old.now,
            epoch=old.epoch + 1,
            applied=old.applied + 1,
            visible_index=0,
        )

    def settle(self, chance: random.Random, *, trouble: bool) -> None:
        """Commit or drop what is proposed, and let the visible index follow."""
        context = self.context
        proposed, context.proposed = context.proposed, []
        dropped = trouble and chance.random() < 0.03
        for correlation_id, command in proposed:
            if dropped:
                self.service.answered(context, Answer(correlation_id, "overloaded"))
                continue
            context.applied += 1
            fact = self.state.apply(context.applied, command).fact
            self.service.answered(context, Answer(correlation_id, "done", context.applied, fact))
        if chance.random() < 0.7:
            context.visible_index = context.applied

    def visible_replies(self) -> list[Any]:
        """The replies that may leave."""
        said = [one for one in self.context.said if one.index <= self.context.visible_index]
        self.context.said = [
            one for one in self.context.said if one.index > self.context.visible_index
        ]
        return said

    def visible_pushes(self) -> list[Sent]:
        """The messages to the other group that may leave."""
        visible = self.context.visible_index
        sent = [one for one in self.context.pushes if one.index <= visible]
        self.context.pushes = [one for one in self.context.pushes if one.index > visible]
        return sent


class World:
    """Both groups, clients, and a network that loses and delays."""

    def __init__(self, seed: int) -> None:
        self.chance = random.Random(seed)
        self.trouble = True
        self.catalog = Group(CatalogState, CatalogService)
        self.orders = Group(OrderState, OrderService)
        self.pushed: list[tuple[float, Group, Pushed]] = []
        self.flying: list[tuple[float, str, Call, object]] = []
        self.bodies: dict[str, Purchase] = {}
        self.answers: dict[str, list[object]] = {}
        self.asked = self.heard = 0
        self.calls: dict[int, Call] = {}
        self.call_number = 0
        self.faults: Counter[str] = Counter()

    def step(self) -> None:
        """One step of everything."""
        chance = self.chance
        for group in (self.catalog, self.orders):
            group.context.now += 5
            group.context.clock += 5
            if self.trouble and chance.random() < 0.004:
                self.faults["fail_over"] += 1
                group.fail_over()
        if chance.random() < 0.1:
            self.heartbeat()
        if self.trouble and chance.random() < 0.5:
            self.buy()
        self.deliver()
        for group in (self.catalog, self.orders):
            group.service.tick(group.context)
            group.settle(chance, trouble=self.trouble)
            group.service.tick(group.context)
        self.collect()

    def heartbeat(self) -> None:
        """The catalog's heartbeat."""
        context = self.catalog.context
        stamp = max(self.catalog.state.stamp, context.clock)
        observed = heartbeat(epoch=context.epoch, group=context.group, stamp=stamp)
        self.orders.service.seen(self.orders.context, Seen(observed))

    def buy(self) -> None:
        """A client asks, for the first time or again."""
        chance = self.chance
        name = f"client-{self.asked // 4 + chance.randrange(CLIENTS)}"
        body = self.bodies.get(name)
        if body is None:
            quantity = chance.choice((1, 1, 2))
            side = chance.choice(("buy", "buy", "buy", "sell"))
            item = chance.choice("12349")
            body = self.bodies[name] = Purchase(item, quantity, side, name, forwarded=False)
        self.asked += 1
        context = self.orders.context
        request = Request(name, body, context.now + chance.choice((30, 100, 400)))
        self.orders.service.request(context, request)

    def deliver(self) -> None:
        """Requests and answers arrive, some late."""
        now = self.catalog.context.now
        arrived = [one for one in self.pushed if one[0] <= now]
        self.pushed = [one for one in self.pushed if one[0] > now]
        for _, group, event in arrived:
            group.service.pushed(group.context, event)
        due = [one for one in self.flying if one[0] <= now]
        self.flying = [one for one in self.flying if one[0] > now]
        for _, way, call, payload in due:
            if way == "request":
                self.call_number += 1
                self.calls[self.call_number] = call
                deadline = now + 1_000
                request = Request(self.call_number, call.payload, deadline)
                self.catalog.service.request(self.catalog.context, request)
            else:
                self.orders.service.called(
                    self.orders.context, CallReply(call.correlation_id, payload)
                )

    def collect(self) -> None:
        """What was said goes on its way, or is lost."""
        for call in self.orders.context.take_calls():
            self.send("request", call, None)
        for source, target in ((self.orders, self.catalog), (self.catalog, self.orders)):
            self.push(source, target)
        for said in self.catalog.visible_replies():
            if said.correlation_id in self.calls:
                self.send("answer", self.calls.pop(said.correlation_id), said.payload)
        for said in self.orders.visible_replies():
            self.heard += 1
            self.answers.setdefault(said.correlation_id, []).append(said.payload)

    def push(self, source: Group, target: Group) -> None:
        """Messages without an answer: lost, late, or there with the next step."""
        seen = self.catalog.state.ledger.visible(self.catalog.context.visible_index)
        for sent in source.visible_pushes():
            if isinstance(sent.message, LedgerPart):
                assert all(sale.number <= seen for sale in sent.message.sales)
            if self.trouble and self.chance.random() < 0.15:
                self.faults["lost"] += 1
                continue
            late = self.chance.choice((0, 0, 5, 10, 300)) if self.trouble else 0
            role = "order" if source is self.orders else "catalog"
            event = Pushed(role, 0, (sent.message,))
            self.pushed.append((self.catalog.context.now + late, target, event))

    def send(self, way: str, call: Call, payload: object) -> None:
        """Onto the network."""
        chance, now = self.chance, self.catalog.context.now
        if self.trouble and chance.random() < 0.15:
            self.faults["lost"] += 1
            self.flying.append((now + 60, "answer", call, None))
            if way == "request" and chance.random() < 0.5:  # done, but the answer is lost
                self.flying.append((now + 200, way, call, payload))
            return
        late = chance.choice((0, 0, 5, 10, 300)) if self.trouble else 0
        self.flying.append((now + late, way, call, payload))


def check(world: World) -> None:
    """The promises."""
    catalog, orders = world.catalog.state, world.orders.state
    ledger = catalog.ledger.after(0, catalog.ledger.length, 10**6)
    assert orders.orders.after(0, orders.watermark, 10**6) == ledger
    ids = Counter(sale.request_id for sale in ledger)
    assert all(count == 1 for count in ids.values())
    for sale in ledger:
        body = world.bodies[sale.request_id]
        assert (body.item, body.quantity, body.side) == (sale.item, sale.quantity, sale.side)
    for book in catalog.inventory.all():
        assert book.stock == book.initial + book.sold_back - book.bought >= 0
    by_id = {sale.request_id: sale for sale in ledger}
    for name, answers in world.answers.items():
        recorded = {answer.sale for answer in answers if isinstance(answer, OrderRecorded)}
        refused = {answer for answer in answers if isinstance(answer, PurchaseRefused)}
        assert recorded <= ({by_id[name]} if name in by_id else set())
        assert not refused or name not in by_id
        assert len(refused) <= 1
        assert not any(isinstance(answer, PurchaseConflict) for answer in answers)


@pytest.mark.parametrize("seed", sampled(range(12), 2))
def test_each_purchase_is_sold_once_despite_random_faults(seed: int) -> None:
    """After the faults stop, a retry of each request gets the outcome that the ledger has."""
    world = World(seed)
    for _ in range(STEPS):
        world.step()
    world.trouble = False
    for _ in range(700):
        world.step()
    check(world)
    assert world.orders.state.watermark == world.catalog.state.ledger.length > 100
    assert world.faults["fail_over"] > 3
    assert world.faults["lost"] > 50
    assert not world.orders.service._submissions._open
    assert world.heard <= world.asked
    world.answers.clear()
    for name, body in world.bodies.items():
        request = Request(name, body, world.orders.context.now + 5_000)
        world.orders.service.request(world.orders.context, request)
    for _ in range(200):
        world.step()
    kinds = Counter(type(answers[0]) for answers in world.answers.values())
    assert set(kinds) == {OrderRecorded, PurchaseRefused}
    assert sum(kinds.values()) == len(world.bodies)
    check(world)


@pytest.mark.full
def test_the_fault_simulation_produces_unknown_outcomes_retries_rejections_and_overload() -> None:
    """Without these responses, the exactly-once test above would prove little."""
    seen: Counter[str] = Counter()
    for seed in range(3):
        world = World(seed)
        for _ in range(STEPS):
            world.step()
        for answers in world.answers.values():
            for answer in answers:
                repeated = isinstance(answer, OrderRecorded) and answer.repeated
                seen["repeat" if repeated else type(answer).__name__] += 1
    for name in (OutcomeUnknown, PurchaseRefused, OrderRecorded, Overloaded):
        assert seen[name.__name__] > 5, seen
    assert seen["repeat"] > 50, seen


def new_id_per_retry(_submissions, submission):
    """A bug: each attempt is another purchase."""
    (write,) = submission.writes
    return (replace(write, request_id=f"{write.request_id}-{len(submission.numbers)}"),)


def refusal_not_recorded(*_: object) -> None:
    """A bug: only sales are remembered."""


def forgotten(*_: object) -> None:
    """A bug: no request id is known."""


def above_the_maximum(follower: LedgerFollower) -> int:
    """A bug: the ledger is asked for after the greatest sale that was seen."""
    sequencer = follower._recorder.sequencer
    return max(sequencer._buffer, default=sequencer.reach)


def everything_visible(service: CatalogService, _context: object) -> int:
    """A bug: the ledger feed doesn't wait for the release."""
    return service.state.ledger.length


@pytest.mark.parametrize(
    ("owner", "name", "bug"),
    sampled(
        [
            (Submissions, "_resent", new_id_per_retry),
            (CatalogState, "_record_rejection", refusal_not_recorded),
            (CatalogState, "known", forgotten),
            (LedgerFollower, "_fetch_after", above_the_maximum),
            (CatalogService, "_visible_length", everything_visible),
        ]
    ),
)
def test_the_exactly_once_test_detects_each_injected_bug(
    owner: type, name: str, bug: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    """At least one of eight seeds must fail. All of them pass without the bug."""
    monkeypatch.setattr(owner, name, bug)
    for seed in range(8):
        try:
            test_each_purchase_is_sold_once_despite_random_faults(seed)
        except AssertionError, KeyError, BadState:
            return
    pytest.fail("no seed sees it")
