"""The order service and answers that come late, twice, or in the step in which a leadership
ends."""

from __future__ import annotations

from collections.abc import Callable
from math import inf
from typing import Any

import pytest

from emporium._core.contracts.messages.catalog_requests import (
    FollowLedger,
    OrdersRegistered,
    RegisterOrders,
    StockTaken,
    TakeConflict,
    TakeDecided,
    TakeFenced,
    TakeStock,
)
from emporium._core.contracts.messages.failures import (
    NotLeader,
    OutcomeUnknown,
    Overloaded,
    Unavailable,
)
from emporium._core.contracts.messages.order_requests import (
    AskOrderDigest,
    OrderRecorded,
    PurchaseConflict,
    ReadOrder,
)
from emporium._core.replication.effects import (
    UNKNOWN,
    Answer,
    Call,
    CallReply,
    Pushed,
    Request,
    Seen,
)
from emporium._roles.order.service import OPEN_LIMIT, OrderService
from emporium._roles.order.submissions import _MAX_OPEN, RESUBMIT_MS
from tests.support.fakes.fake_context import FakeContext, Said, heartbeat
from tests.support.in_memory.catalog_data import START
from tests.support.in_memory.orders_bench import SALES, Orders, only_purchases, purchase, registered

pytestmark = pytest.mark.usefixtures("kind")

ENTRIES: dict[str, Callable[[OrderService, FakeContext], None]] = {
    "request": lambda service, context: service.request(
        context, Request("x", AskOrderDigest(), inf)
    ),
    "answered": lambda service, context: service.answered(context, Answer("unknown", UNKNOWN)),
    "called": lambda service, context: service.called(context, CallReply("unknown", None)),
    "pushed": lambda service, context: service.pushed(context, Pushed("catalog", 0, ())),
    "seen": lambda service, context: service.seen(context, Seen(heartbeat())),
    "tick": lambda service, context: service.tick(context),
}


def ids(calls: list[Call]) -> list[str]:
    """Whose takes they are."""
    return [call.payload.request_id for call in calls if isinstance(call.payload, TakeStock)]


def end_leadership(replica: Orders) -> None:
    """Another replica leads; the service hasn't noticed yet."""
    replica.context.leading, replica.context.leader, replica.context.epoch = False, 1, 2


# --- the end of a leadership ---


@pytest.mark.parametrize("entry", list(ENTRIES))
def test_the_end_of_a_leader_is_noticed_before_anything_else(entry: str) -> None:
    """Whatever comes in first."""
    replica = registered()
    replica.ask(purchase(1))
    end_leadership(replica)
    ENTRIES[entry](replica.orders, replica.context)
    assert replica.context.said[0] == Said("t", OutcomeUnknown("request-1"), 0, ())


def test_a_sale_that_comes_as_the_leader_ends_is_not_proposed() -> None:
    """The log isn't this replica's any more; the ledger brings the sale to the next leader."""
    replica = registered()
    replica.ask(purchase(1))
    call = replica.call(TakeStock)
    end_leadership(replica)
    replica.hear(call, StockTaken(SALES[0]))
    assert not replica.context.proposed
    assert replica.said().payload == OutcomeUnknown("request-1")


def test_with_the_leader_the_questions_to_the_catalog_end() -> None:
    """And what was wrong with the ledger is the next leader's concern."""
    replica = registered()
    replica.context.take_pushes()
    end_leadership(replica)
    replica.wait(3_000)
    replica.wait(3_000)
    assert not replica.context.calls
    assert not replica.context.pushes


def test_a_new_leader_gives_up_what_the_last_one_still_waited_for() -> None:
    """A proposal of the last leader whose answer hasn't come may come to nothing."""
    replica = registered()
    replica.ask(purchase(1))
    replica.hear(replica.call(TakeStock), StockTaken(SALES[0]))
    replica.context.leading = False
    replica.wait(1)
    assert not replica.context.said
    replica.context.leading, replica.context.epoch = True, 3
    replica.wait(1)
    assert replica.said().payload == OutcomeUnknown("request-1")


# --- a take's answer that comes late ---


@only_purchases
def test_a_take_that_is_refused_after_its_sale_came_from_the_ledger_changes_nothing() -> None:
    """The clients have got the order, once."""
    replica = registered()
    replica.ask(purchase(1))
    call = replica.call(TakeStock)
    replica.page(SALES[0])
    assert replica.said().payload == OrderRecorded(SALES[0], repeated=False)
    replica.hear(call, TakeConflict())
    assert not replica.context.said


def test_a_take_of_the_last_leader_says_nothing_of_an_order_that_is_proposed() -> None:
    """The leadership transfer still commits it."""
    replica = registered()
    replica.ask(purchase(1))
    call = replica.call(TakeStock)
    replica.hear(call, StockTaken(SALES[0]))
    replica.context.leading = False
    replica.hear(call, Overloaded(5))
    assert not replica.context.said
    replica.commit()
    assert replica.said().payload == OrderRecorded(SALES[0], repeated=False)


def test_of_two_takes_the_one_that_brings_the_sale_counts() -> None:
    """The other one's answer doesn't, whatever it is."""
    replica = registered()
    replica.ask(purchase(1))
    [old] = replica.takes()
    replica.see(heartbeat(replica=1, epoch=2))
    [new] = replica.takes()
    replica.hear(old, StockTaken(SALES[0]))
    replica.hear(new, TakeConflict())
    assert not replica.context.said
    replica.commit()
    assert replica.said().payload == OrderRecorded(SALES[0], repeated=False)


def test_a_sale_that_comes_just_before_its_take_is_repeated_stops_that() -> None:
    """Also in the step that shows a newer leader of the catalog. A registration doesn't send it
    again either."""
    replica = registered()
    replica.ask(purchase(1))
    [old] = replica.takes()
    replica.ask(purchase(2))
    [other] = replica.takes()
    replica.orders.seen(replica.context, Seen(heartbeat(replica=1, epoch=2)))
    replica.hear(old, StockTaken(SALES[0]))
    [again] = replica.takes()
    assert ids([again]) == ["request-2"]
    replica.hear(other, Overloaded(5))
    replica.hear(again, TakeFenced("group", START))
    replica.hear(replica.call(RegisterOrders), OrdersRegistered(START))
    assert ids(replica.takes()) == ["request-2"]


# --- takes again ---


def test_a_registration_sends_the_takes_that_wait_and_none_that_is_under_way() -> None:
    """One is under way, one has brought its sale, and one was fenced."""
    replica = registered()
    for number in (2, 3, 4):
        replica.ask(purchase(number), number)
    _under_way, taken, fenced = replica.takes()
    replica.hear(taken, StockTaken(SALES[2]))
    replica.hear(fenced, TakeFenced("group", START))
    assert not replica.takes()
    replica.hear(replica.call(RegisterOrders), OrdersRegistered(START))
    assert ids(replica.takes()) == ["request-4"]
    replica.wait(RESUBMIT_MS)
    assert ids(replica.takes()) == ["request-2", "request-4"]


@pytest.mark.parametrize(("epoch", "followed"), [(5, [2]), (1, [])])
def test_a_redirect_to_a_newer_leader_moves_the_ledger_feed_too(
    epoch: int, followed: list[int]
) -> None:
    """An older one leaves it where it is."""
    replica = registered()
    replica.context.take_pushes()
    replica.ask(purchase(1))
    replica.hear(replica.call(TakeStock), NotLeader(2, epoch))
    sent = [each for each in replica.context.pushes if isinstance(each.message, FollowLedger)]
    assert [each.replica for each in sent] == followed


def test_a_second_take_at_an_overloaded_catalog_is_repeated_after_a_pause() -> None:
    """It isn't known what became of the first."""
    replica = registered()
    replica.ask(purchase(1))
    replica.call(TakeStock)
    replica.wait(RESUBMIT_MS)
    replica.hear(replica.call(TakeStock), Overloaded(5))
    replica.wait(49)
    assert replica.none(TakeStock)
    replica.wait(1)
    assert not replica.none(TakeStock)


@pytest.mark.parametrize("left_ms", [0.0, -5.0])
def test_a_purchase_without_time_is_not_sent(left_ms: float) -> None:
    """Its failure is definite."""
    replica = registered()
    replica.ask(purchase(1), within_ms=left_ms)
    assert replica.none(TakeStock)
    assert isinstance(replica.said().payload, Unavailable)


# --- orders that aren't as asked, and tables that are full ---


@only_purchases
def test_a_sale_under_the_same_id_that_was_another_purchase_is_a_conflict() -> None:
    """It comes from the ledger while the take is under way; nothing is logged as bought."""
    replica = registered()
    replica.ask(purchase(1, quantity=2))
    replica.page(SALES[0])
    assert replica.said().payload == PurchaseConflict()
    assert not replica.context.activity


def test_when_no_flight_has_place_who_has_one_may_still_be_joined() -> None:
    """It costs no purchase in flight."""
    replica = registered()
    for number in range(_MAX_OPEN):
        replica.ask(purchase(request_id=f"r{number}"), number)
    replica.ask(purchase(request_id="r0"), "joins")
    assert not replica.context.said
    replica.ask(purchase(request_id="new"), "refused")
    said = replica.said()
    assert said.correlation_id == "refused"
    assert isinstance(said.payload, Overloaded)


def test_too_many_open_questions_are_refused() -> None:
    """Whatever is asked, until some are answered."""
    replica = Orders()
    for number in range(OPEN_LIMIT):
        replica.orders.request(replica.context, Request(number, ReadOrder(1, "local"), inf))
    assert not replica.context.said
    replica.ask(AskOrderDigest())
    assert isinstance(replica.said().payload, Overloaded)
    replica.confirm()
    replica.context.take_said()
    replica.ask(AskOrderDigest())
    assert not isinstance(replica.said().payload, Overloaded)


def test_a_late_refusal_ends_no_later_purchase_that_has_no_take_yet() -> None:
    """Under the same id: the customer tries again while this leader registers once more."""
    replica = registered()
    replica.ask(purchase(1), "first", 100)
    late = replica.call(TakeStock)
    replica.wait(100)
    assert replica.said().payload == OutcomeUnknown("request-1")
    replica.ask(purchase(2), "other", 1_000)
    replica.hear(replica.call(TakeStock), TakeFenced("group", START))
    replica.ask(purchase(1), "again", 1_000)
    replica.hear(late, TakeConflict())
    assert not replica.context.said


def test_a_late_refusal_ends_no_later_purchase_with_a_take_of_its_own() -> None:
    """What became of that one is still to come."""
    replica = registered()
    replica.ask(purchase(1), "first", 100)
    late = replica.call(TakeStock)
    replica.wait(100)
    replica.said()
    replica.ask(purchase(1), "again", 1_000)
    take = replica.call(TakeStock)
    replica.hear(late, TakeConflict())
    assert not replica.context.said
    replica.hear(take, TakeConflict())
    assert replica.said().payload == PurchaseConflict()


@only_purchases
def test_a_sale_counts_however_it_is_told() -> None:
    """The catalog repeats the outcome of a take that it knows, beside the ledger."""
    replica = registered()
    replica.ask(purchase(1))
    number: Any = replica.call(TakeStock).correlation_id
    replica.receive(TakeDecided(number, "request-1", StockTaken(SALES[0])))
    replica.commit()
    assert replica.said().payload == OrderRecorded(SALES[0], repeated=False)


def test_orders_of_a_backup_were_not_missed() -> None:
    """They came with the data set of the group."""
    replica = registered()
    for sale in SALES[:3]:
        replica.state.orders.append(0, sale)
    assert replica.orders.status()["missed_orders"] == 0


@only_purchases
def test_a_sale_without_a_take_of_this_leader_took_it_no_time() -> None:
    """An earlier leader's take brought it, while this one registers once more."""
    replica = registered()
    replica.ask(purchase(2), "other", 1_000)
    replica.hear(replica.call(TakeStock), TakeFenced("group", START))
    replica.ask(purchase(1), "waits", 1_000)
    replica.page(SALES[0])
    said = replica.said()
    assert (said.correlation_id, said.timings) == ("waits", ())
