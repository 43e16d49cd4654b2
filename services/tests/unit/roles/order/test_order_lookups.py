"""The order service's reads, and its view of the catalog."""

import json
from typing import Any

import pytest

from emporium.core.contracts.messages.audit_requests import AskSummary, CopyDigest
from emporium.core.contracts.messages.catalog_requests import (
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
from emporium.core.contracts.messages.failures import Malformed, NotLeader, Unavailable
from emporium.core.contracts.messages.order_requests import (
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
from emporium.core.contracts.messages.shop_requests import AwaitFeed, ListOrders
from emporium.core.replication import wire
from emporium.core.replication.effects import NOT_LEADER, UNAVAILABLE, Event, Request
from emporium.roles.order.lookups import WAITING_LIMIT
from emporium.roles.order.recorder import FEED_PAUSE_MS
from emporium.roles.order.service import RECORD_PAUSE_MS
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
def test_any_replica_returns_an_order_that_it_has_at_once_at_every_read_level(level: str) -> None:
    """The replica needs no confirmation, because the sale never changes. The leader also knows the
    sales that are not recorded yet."""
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


@pytest.mark.parametrize("polls_first", [True, False])
def test_a_long_poll_of_the_feed_shortens_the_pause_before_an_order_is_recorded(polls_first):
    leader = sold() if polls_first else sold(1)
    leader.ask(AwaitFeed(0, 500), "poll")
    if polls_first:
        buy(leader, 1)
    leader.wait(FEED_PAUSE_MS)
    leader.commit()
    assert leader.said().payload == LedgerLength(1)


def test_orders_are_recorded_in_larger_batches_once_no_long_poll_waits():
    leader = sold()
    leader.ask(AwaitFeed(0, 100), "poll")
    leader.wait(100)
    assert leader.said().payload == LedgerLength(0)
    buy(leader, 1)
    leader.wait(FEED_PAUSE_MS)
    leader.commit()
    assert leader.state.watermark == 0
    leader.wait(RECORD_PAUSE_MS - FEED_PAUSE_MS)
    leader.commit()
    assert leader.state.watermark == 1


@pytest.mark.parametrize("commits", [True, False])
def test_a_local_list_at_the_leader_has_an_acknowledged_order_but_needs_no_majority(commits):
    leader = sold(1)
    leader.ask(ListOrders(after=0, limit=1, customer="", read="local"))
    leader.confirm()
    if commits:
        leader.commit()
    else:
        leader.wait(FEED_PAUSE_MS)
    assert len(leader.said().payload.orders) == commits


@pytest.mark.parametrize("cause", ["audit", "shutdown"])
def test_an_audit_or_a_shutdown_ends_the_pause_before_an_order_is_recorded(cause):
    leader = sold(1)
    if cause == "audit":
        leader.ask(AskSummary(()))
    else:
        leader.orders.reported(leader.context, Event("shutdown_started"))
    leader.wait(0)
    leader.commit()
    assert leader.state.watermark == 1


def test_a_local_read_skips_the_catalog_and_fails_if_the_replica_is_unavailable() -> None:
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
def test_a_linearizable_read_waits_until_the_leader_has_caught_up_with_the_ledger(
    is_sold: bool,
) -> None:
    """The leader requests the ledger's length after the read arrives."""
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


def test_a_leader_retries_the_ledger_length_query_until_the_read_times_out() -> None:
    """A redirect to a newer catalog leader is followed at once."""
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
def test_a_new_order_leader_reports_an_order_as_missing_only_after_checking_with_the_catalog(
    level: str,
) -> None:
    """After a ledger mismatch the read fails, because the catalog may have lost orders."""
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


def test_a_follower_forwards_a_read_that_it_cannot_serve_unless_it_was_already_forwarded() -> None:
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


def test_a_pending_read_is_redirected_when_leadership_is_lost() -> None:
    for asked in (False, True):
        replica = registered()
        replica.ask(ReadOrder(1, "linearizable"))
        call = replica.call(AskLedgerLength)
        if asked:
            replica.hear(call, LedgerLength(1))
        replica.context.leading, replica.context.leader = False, 1
        replica.hear(call, LedgerLength(0))
        assert isinstance(replica.said().payload, NotLeader)


def test_a_former_leader_stops_retrying_the_ledger_length_query() -> None:
    replica = registered()
    replica.ask(ReadOrder(1, "linearizable"), within_ms=1_000)
    replica.hear(replica.call(AskLedgerLength), None)
    replica.context.leading, replica.context.leader = False, 1
    replica.wait(50)
    assert isinstance(replica.said().payload, NotLeader)
    assert replica.none(AskLedgerLength)


def test_a_read_beyond_the_limit_of_waiting_reads_fails_at_once_as_unavailable() -> None:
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


def test_a_lookup_by_key_tries_the_local_orders_and_then_the_catalog() -> None:
    """If the catalog does not respond, the lookup fails instead of reporting an unknown key."""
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
def test_a_lookup_by_key_fails_if_the_replica_cannot_confirm_that_it_is_up_to_date(
    status: str, expected: type
) -> None:
    """Otherwise a recorded purchase could be reported as unknown."""
    replica = registered()
    replica.ask(FindPurchase("request-1"))
    replica.confirm(status)
    assert isinstance(replica.said().payload, expected)
    assert replica.none(FindOutcome)


def test_a_lookup_finds_an_unreplicated_order_if_only_the_catalog_must_commit_a_purchase() -> None:
    """The sale only has to continue the hash chain."""
    replica = Orders(sold=True)
    replica.see(heartbeat())
    find(replica, "request-1")
    replica.hear(replica.call(FindOutcome), StockTaken(SALES[0]))
    assert replica.said().payload == PurchaseFound("recorded", 1, "")


@pytest.mark.parametrize("leading", [True, False])
def test_a_lookup_waits_for_the_order_to_commit_if_both_services_must_commit_a_purchase(
    leading: bool,
) -> None:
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


def test_the_order_digest_has_the_ledger_length_the_last_hash_and_the_units_per_item() -> None:
    replica = registered()
    buy(replica, 1)
    replica.ask(CopyDigest())
    payload = replica.said().payload
    assert isinstance(payload, OrderDigest)
    assert (payload.watermark, payload.chain) == (1, SALES[0].chain)
    assert json.loads(payload.items) == {"1": {"bought": 1, "sold_back": 0}}


# --- the watch ---


def test_the_order_service_tracks_the_newest_catalog_leader_and_ignores_other_heartbeats() -> None:
    """It ignores older epochs, followers, other roles and late heartbeats of another group."""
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


def test_a_pending_purchase_is_resubmitted_to_a_restored_catalog_after_registration() -> None:
    """The epochs of the restored group start again at 1."""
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


def test_an_order_list_has_the_committed_orders_and_then_the_uncommitted_ones_once_each() -> None:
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


def test_a_read_waiting_for_registration_is_redirected_when_leadership_is_lost() -> None:
    replica = Orders()
    replica.see(heartbeat())
    replica.ask(ReadOrder(1, "linearizable"), within_ms=1_000)
    replica.context.leading, replica.context.leader = False, 1
    replica.wait(1)
    assert isinstance(replica.said().payload, NotLeader)
