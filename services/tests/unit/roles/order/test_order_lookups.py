"""The order service's reads, and its view of the catalog."""

from __future__ import annotations

import json
from typing import Any

import pytest

from emporium._core.contracts.messages.catalog_requests import (
    AskLedgerLength,
    FindOutcome,
    FollowLedger,
    LedgerLength,
    LedgerMismatch,
    NoOutcome,
    OrdersRegistered,
    RegisterOrders,
    StockTaken,
    TakeRefused,
    TakeStock,
)
from emporium._core.contracts.messages.failures import Malformed, NotLeader, Unavailable
from emporium._core.contracts.messages.order_requests import (
    AskOrderDigest,
    FindPurchase,
    OrderDigest,
    OrderFound,
    OrderMissing,
    OrderPage,
    OrderRecorded,
    OrdersSince,
    PurchaseFound,
    ReadOrder,
    RecordSales,
)
from emporium._core.replication import wire
from emporium._core.replication.effects import NOT_LEADER, UNAVAILABLE, Request
from emporium._roles.order.lookups import WAITING_LIMIT
from emporium._roles.order.service import RECORD_PAUSE_MS
from tests.support.fakes.fake_context import heartbeat
from tests.support.in_memory.catalog_data import START
from tests.support.in_memory.orders_bench import SALES, Orders, buy, purchase, registered


def sold(*numbers: int, **context: Any) -> Orders:
    """A registered leader that answers when a purchase is sold, with these sales and no order."""
    replica = registered(sold=True, **context)
    for number in numbers:
        replica.ask(purchase(number))
        replica.hear(replica.call(TakeStock), StockTaken(SALES[number - 1]))
        assert replica.said().payload == OrderRecorded(SALES[number - 1], repeated=False)
    return replica


@pytest.mark.parametrize("level", ["linearizable", "primary", "local"])
def test_an_order_that_is_here_is_shown_at_once(level: str) -> None:
    """At any replica: it never changes. The leader also knows the sales that aren't recorded."""
    leader = sold(1, 2)
    leader.ask(ReadOrder(2, level))
    assert leader.said().payload == OrderFound(SALES[1])
    leader.wait(RECORD_PAUSE_MS)
    leader.commit()
    assert leader.state.watermark == 2
    backup = Orders(leading=False, leader=1)
    backup.state.apply(3, wire.encode(RecordSales((SALES[0],))))
    backup.ask(ReadOrder(1, level))
    assert backup.said().payload == OrderFound(SALES[0])
    assert not backup.context.calls


def test_what_this_replica_has_may_be_read_as_old() -> None:
    """Level local: without anybody else."""
    replica = sold(1, 2)
    for query, expected in (
        (ReadOrder(3, "local"), OrderMissing(3)),
        (OrdersSince(0, "local"), OrderPage(tuple(SALES[:2]), 2)),
        (OrdersSince(9, "local"), OrderPage((), 2)),
    ):
        replica.ask(query)
        replica.confirm()
        assert replica.said().payload == expected
    replica.ask(ReadOrder(3, "local"))
    replica.confirm(UNAVAILABLE)
    assert isinstance(replica.said().payload, Unavailable)
    replica.ask(ReadOrder(1, "soon"))
    assert isinstance(replica.said().payload, Malformed)


@pytest.mark.parametrize("is_sold", [True, False])
def test_an_order_is_denied_when_the_leader_has_reached_the_ledgers_length(is_sold: bool) -> None:
    """Which it asks for after the question has come. Lists and counts likewise."""
    for query, expected in (
        (ReadOrder(2, "linearizable"), OrderFound(SALES[1])),
        (ReadOrder(3, "linearizable"), OrderMissing(3)),
        (OrdersSince(0, "linearizable"), OrderPage(tuple(SALES[:2]), 2)),
    ):
        replica = registered(sold=is_sold)
        replica.page(SALES[0])
        replica.ask(query)
        assert replica.context.said == []
        replica.hear(replica.call(AskLedgerLength), LedgerLength(2))
        assert replica.context.said == [], "sale 2 isn't here yet"
        replica.page(SALES[1])
        assert replica.said().payload == expected


def test_a_leader_asks_for_the_length_again_until_it_is_told() -> None:
    """At the leader of the catalog; a hint is followed at once."""
    replica = registered()
    replica.ask(ReadOrder(1, "linearizable"), within_ms=1_000)
    replica.hear(replica.call(AskLedgerLength), None)
    assert replica.none(AskLedgerLength)
    replica.wait(50)
    replica.hear(replica.call(AskLedgerLength), NotLeader(2, 9))
    call = replica.call(AskLedgerLength)
    assert call.replica == 2
    replica.hear(call, Unavailable("no majority"))
    replica.context.now += 950
    replica.wait(1)
    assert isinstance(replica.said().payload, Unavailable)


@pytest.mark.parametrize("level", ["linearizable", "primary"])
def test_a_new_leader_denies_nothing_before_it_has_the_ledger(level: str) -> None:
    """Nor does one whose orders aren't in the catalog's ledger: orders may be lost there."""
    replica = Orders()
    replica.see(heartbeat())
    replica.ask(ReadOrder(1, level), within_ms=2_000)
    assert replica.none(AskLedgerLength)
    replica.hear(replica.call(RegisterOrders), OrdersRegistered(START))
    assert replica.context.said == []
    replica.hear(replica.call(AskLedgerLength), LedgerLength(0))
    assert replica.said().payload == OrderMissing(1)
    lost = Orders()
    lost.see(heartbeat())
    lost.ask(ReadOrder(1, level))
    lost.hear(lost.call(RegisterOrders), LedgerMismatch(0, "x"))
    payload = lost.said().payload
    assert isinstance(payload, Unavailable)
    assert lost.orders.status()["ledger_mismatch"] is True


def test_a_backup_asks_the_leader_for_what_it_lacks() -> None:
    """Once; what was forwarded is answered or refused."""
    backup = Orders(leading=False, leader=2)
    backup.ask(ReadOrder(7, "linearizable"))
    call = backup.call(ReadOrder)
    assert (call.role, call.replica) == ("order", 2)
    assert call.payload == ReadOrder(7, "linearizable", forwarded=True)
    backup.hear(call, OrderFound(SALES[6]))
    assert backup.said().payload == OrderFound(SALES[6])
    backup.ask(OrdersSince(7, "linearizable"))
    backup.hear(backup.call(OrdersSince), None)
    assert isinstance(backup.said().payload, Unavailable)
    backup.ask(ReadOrder(7, "linearizable", forwarded=True))
    assert isinstance(backup.said().payload, NotLeader)


def test_a_leadership_that_ends_denies_nothing() -> None:
    """Whatever it waited for."""
    for asked in (False, True):
        replica = registered()
        replica.ask(ReadOrder(1, "linearizable"))
        call = replica.call(AskLedgerLength)
        if asked:
            replica.hear(call, LedgerLength(1))
        replica.context.leading, replica.context.leader = False, 1
        replica.hear(call, LedgerLength(0))
        assert isinstance(replica.said().payload, NotLeader)


def test_only_a_leader_goes_on_asking_for_the_length() -> None:
    """The reader is told at once who leads now."""
    replica = registered()
    replica.ask(ReadOrder(1, "linearizable"), within_ms=1_000)
    replica.hear(replica.call(AskLedgerLength), None)
    replica.context.leading, replica.context.leader = False, 1
    replica.wait(50)
    assert isinstance(replica.said().payload, NotLeader)
    assert replica.none(AskLedgerLength)


def test_reads_that_wait_for_the_ledger_are_bounded() -> None:
    """One more is refused at once."""
    replica = Orders()
    replica.see(heartbeat())
    replica.ask(ReadOrder(1, "linearizable"), within_ms=10)
    replica.wait(10)
    assert isinstance(replica.said().payload, Unavailable), "it waits no more"
    for _ in range(WAITING_LIMIT):
        replica.service.request(
            replica.context, Request("t", ReadOrder(1, "linearizable"), replica.context.now + 500)
        )
    assert not replica.context.said
    replica.ask(ReadOrder(1, "linearizable"))
    assert isinstance(replica.said().payload, Unavailable)


# --- request ids ---


def find(replica: Orders, request_id: str) -> None:
    """Ask what became of a request id."""
    replica.ask(FindPurchase(request_id), within_ms=1_000)
    replica.confirm()


def test_a_purchase_is_found_here_or_at_the_catalog() -> None:
    """Recorded, refused, or unknown; where the catalog doesn't say, nothing is."""
    replica = sold(1)
    replica.ask(FindPurchase("request-1"))
    assert replica.said().payload == PurchaseFound("recorded", 1, "")
    for heard, expected in (
        (TakeRefused("unknown_item"), PurchaseFound("refused", 0, "unknown_item")),
        (NoOutcome("x"), PurchaseFound("unknown", 0, "")),
    ):
        find(replica, "x")
        replica.hear(replica.call(FindOutcome), heard)
        assert replica.said().payload == expected
    for nothing in (None, NotLeader(1, 1)):
        find(replica, "x")
        replica.hear(replica.call(FindOutcome), nothing)
        assert isinstance(replica.said().payload, Unavailable)
    alone = Orders(leading=False)
    find(alone, "x")
    assert isinstance(alone.said().payload, Unavailable)
    assert alone.none(FindOutcome), "no catalog is known"
    find(alone, "")
    assert isinstance(alone.said().payload, Malformed)


@pytest.mark.parametrize(
    ("status", "expected"), [(UNAVAILABLE, Unavailable), (NOT_LEADER, NotLeader)]
)
def test_a_purchase_is_looked_for_only_in_orders_that_are_up_to_date(
    status: str, expected: type
) -> None:
    """Else one that is recorded might be told as unknown; the catalog isn't asked either."""
    replica = registered()
    replica.ask(FindPurchase("request-1"))
    replica.confirm(status)
    assert isinstance(replica.said().payload, expected)
    assert replica.none(FindOutcome)


def test_with_sold_the_leader_finds_a_sale_before_it_is_recorded() -> None:
    """The sale only has to join the chain."""
    replica = Orders(sold=True)
    replica.see(heartbeat())
    find(replica, "request-1")
    replica.hear(replica.call(FindOutcome), StockTaken(SALES[0]))
    assert replica.said().payload == PurchaseFound("recorded", 1, "")


@pytest.mark.parametrize("leading", [True, False])
def test_with_recorded_a_sale_is_found_when_its_order_is_there(leading: bool) -> None:
    """Until then nobody is told of it."""
    replica = registered() if leading else Orders(leading=False)
    replica.see(heartbeat())
    find(replica, "request-1")
    replica.hear(replica.call(FindOutcome), StockTaken(SALES[0]))
    assert not replica.context.said
    if leading:
        replica.commit()
    else:
        replica.state.apply(3, wire.encode(RecordSales((SALES[0],))))
        replica.context.applied = 3
        replica.wait(1)
    assert replica.said().payload == PurchaseFound("recorded", 1, "")
    find(replica, "request-2")
    replica.hear(replica.call(FindOutcome), StockTaken(SALES[1]))
    replica.context.proposed.clear()
    replica.wait(1_000)
    assert isinstance(replica.said().payload, Unavailable)


def test_the_digest_is_told_at_once() -> None:
    """Watermark, chain, and pieces by item."""
    replica = registered()
    buy(replica, 1)
    replica.ask(AskOrderDigest())
    payload = replica.said().payload
    assert isinstance(payload, OrderDigest)
    assert (payload.watermark, payload.chain) == (1, SALES[0].chain)
    assert json.loads(payload.items) == {"1": {"bought": 1, "sold_back": 0}}


# --- the watch ---


def test_the_watch_keeps_to_the_newest_leader() -> None:
    """Older epochs, backups, other roles and leftovers of another group are not followed."""
    replica = Orders()
    watch = replica.orders.watch
    replica.see(heartbeat(replica=1, epoch=3, stamp=START))
    for observed in (
        heartbeat(replica=0, epoch=2, stamp=START + 99),
        heartbeat(replica=0, epoch=9, leading=False, stamp=START + 99),
        heartbeat(replica=0, epoch=9, role="order"),
        heartbeat(replica=0, epoch=9, group="other"),
        heartbeat(replica=0, epoch=9, group=""),
    ):
        replica.see(observed)
        assert (watch.leader, watch.epoch, watch.stamp) == (1, 3, START)
    replica.wait(3_000)
    replica.see(heartbeat(replica=0, epoch=1, group="other", stamp=START - 5))
    assert (watch.leader, watch.epoch, watch.stamp) == (0, 1, START - 5)


def test_what_waits_at_a_catalog_that_is_gone_is_repeated_at_the_restored_one() -> None:
    """Once that has registered this leader. The epochs of the new group begin anew."""
    replica = Orders()
    replica.see(heartbeat(epoch=12))
    replica.hear(replica.call(RegisterOrders), OrdersRegistered(START))
    replica.ask(purchase(1))
    take = replica.call(TakeStock)
    replica.context.take_pushes()
    replica.context.now += 3_000.0
    replica.see(heartbeat(replica=1, epoch=1, group="other"))
    register = replica.call(RegisterOrders)
    assert register.replica == 1
    replica.hear(register, OrdersRegistered(START))
    again = replica.call(TakeStock)
    assert (again.replica, again.payload.request_id) == (1, take.payload.request_id)  # type: ignore[attr-defined]
    [follow] = replica.context.pushes
    assert (follow.replica, follow.message) == (1, FollowLedger(0))


def test_a_list_goes_on_from_the_recorded_orders_to_the_sold_ones() -> None:
    """Without gap or duplicate, from any number on, and at most as many as fit."""
    replica = sold(1, 2)
    replica.wait(RECORD_PAUSE_MS)
    replica.commit()
    replica.page(*SALES[2:5])
    assert (replica.state.watermark, replica.orders.status()["unrecorded_sales"]) == (2, 3)
    known = replica.orders._orders
    for after in range(-1, 7):
        for limit in (1, 2, 256):
            first = max(after, 0)
            assert known.after(after, limit) == tuple(SALES[first:5][:limit]), (after, limit)
    replica.ask(OrdersSince(1, "local"))
    replica.confirm()
    assert replica.said().payload == OrderPage(tuple(SALES[1:5]), 5)


def test_the_end_of_a_leadership_ends_the_wait_for_its_registration() -> None:
    """The reader is told at once who leads now."""
    replica = Orders()
    replica.see(heartbeat())
    replica.ask(ReadOrder(1, "linearizable"), within_ms=1_000)
    replica.context.leading, replica.context.leader = False, 1
    replica.wait(1)
    assert isinstance(replica.said().payload, NotLeader)
