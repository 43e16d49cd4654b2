"""The order service across leader changes: registration, leadership transfer and forwarding."""

import pytest

from emporium.core.contracts.messages.catalog_requests import (
    FollowLedger,
    LedgerMismatch,
    LedgerPart,
    OrdersBehind,
    OrdersRegistered,
    RegisterOrders,
    StockTaken,
    TakeFenced,
    TakeStock,
)
from emporium.core.contracts.messages.failures import (
    NotLeader,
    OutcomeUnknown,
    Overloaded,
    Unavailable,
)
from emporium.core.contracts.messages.order_requests import (
    OrderRecorded,
    Purchase,
    PurchaseRefused,
)
from emporium.core.contracts.rules.limits import EPOCH, GROUP
from emporium.core.replication.effects import NOT_LEADER
from emporium.roles.order.forwarding import BUFFER_LIMIT
from tests.support.fakes.fake_context import Said, heartbeat
from tests.support.in_memory.catalog_data import START
from tests.support.in_memory.orders_bench import (
    SALES,
    Orders,
    buy,
    only_purchases,
    purchase,
    registered,
)

pytestmark = pytest.mark.usefixtures("kind")


def test_a_purchase_waits_until_the_leader_has_registered_with_the_catalog() -> None:
    replica = Orders(group="mine", epoch=3)
    replica.ask(purchase())
    replica.see(heartbeat())
    assert replica.none(TakeStock)
    call = replica.call(RegisterOrders)
    assert call.payload == RegisterOrders("mine", 3, 0, "")
    replica.hear(call, None)
    replica.wait(50)
    replica.hear(replica.call(RegisterOrders), OrdersRegistered(START))
    replica.hear(replica.call(TakeStock), StockTaken(SALES[0]))
    replica.commit()
    assert isinstance(replica.said().payload, OrderRecorded)


def test_a_leader_that_is_told_it_is_one_sale_behind_copies_that_sale_and_registers_again() -> None:
    replica = Orders()
    replica.see(heartbeat())
    replica.hear(replica.call(RegisterOrders), OrdersBehind(1))
    assert not replica.none(FollowLedger)
    replica.page(SALES[0])
    assert replica.call(RegisterOrders).payload == RegisterOrders("group", 1, 1, SALES[0].chain)


def test_a_new_order_group_copies_the_whole_ledger_before_registering_with_the_catalog() -> None:
    replica = Orders()
    replica.see(heartbeat())
    replica.hear(replica.call(RegisterOrders), OrdersBehind(5))
    assert replica.none(RegisterOrders)
    replica.page(*SALES[:3], length=5)
    assert replica.none(RegisterOrders)
    replica.page(*SALES[3:5])
    call = replica.call(RegisterOrders)
    assert call.payload == RegisterOrders("group", 1, 5, SALES[4].chain)
    assert replica.orders.status()["copying_ledger"]
    replica.hear(call, OrdersRegistered(START))
    assert not replica.orders.status()["copying_ledger"]
    assert buy(replica, 6).payload == OrderRecorded(SALES[5], repeated=False)


@pytest.mark.parametrize("by", ["registration", "restored"])
def test_the_order_leader_rejects_purchases_while_its_orders_contradict_the_catalogs_ledger(
    by: str,
) -> None:
    """Meanwhile the leader does not follow the ledger, and retries its registration."""
    replica = registered()
    buy(replica, 1)
    if by == "restored":
        replica.wait(3_000)
        replica.see(heartbeat(group="other"))
    else:
        replica.context.epoch = 2
        replica.wait(1)
    replica.context.take_pushes()
    replica.hear(replica.call(RegisterOrders), LedgerMismatch(0, "x"))
    replica.ask(purchase(2))
    said = replica.said().payload
    assert isinstance(said, Unavailable)
    assert replica.orders.status()["ledger_mismatch"] is True  # an alert asks for it
    assert replica.none(FollowLedger)
    replica.wait(1_000)
    replica.hear(replica.call(RegisterOrders), OrdersRegistered(START))
    assert replica.orders.status()["ledger_mismatch"] is False
    assert not replica.none(FollowLedger)
    assert buy(replica, 2).payload == OrderRecorded(SALES[1], repeated=False)


def test_a_deposed_leader_reports_sent_purchases_as_unknown_and_redirects_unsent_ones() -> None:
    replica = registered()
    replica.ask(purchase(1))
    call = replica.call(TakeStock)
    replica.context.leading, replica.context.leader, replica.context.epoch = False, 1, 2
    replica.wait(1)
    assert replica.said().payload == OutcomeUnknown("request-1")
    replica.hear(call, StockTaken(SALES[0]))
    assert not replica.context.proposed
    waiting = Orders()
    waiting.ask(purchase(1))
    waiting.context.leading, waiting.context.leader, waiting.context.epoch = False, 2, 9
    waiting.wait(1)
    assert waiting.said().payload == NotLeader(2, 9)


def test_a_new_order_leader_registers_and_then_requests_the_sales_after_its_last_order() -> None:
    replica = registered()
    buy(replica, 1)
    replica.context.take_pushes()
    replica.context.epoch = 2
    replica.wait(1)
    call = replica.call(RegisterOrders)
    assert call.payload == RegisterOrders("group", 2, 1, SALES[0].chain)
    assert replica.none(FollowLedger), "the orders may not be in the ledger"
    replica.hear(call, OrdersRegistered(START))
    assert [each.message for each in replica.context.pushes] == [FollowLedger(1)]
    assert buy(replica, 2).payload == OrderRecorded(SALES[1], repeated=False)


def test_a_new_leader_ignores_the_results_of_proposals_from_an_earlier_epoch() -> None:
    """The new leader requests the unrecorded sales again and records them."""
    replica = registered()
    replica.page(*SALES[:3])
    replica.receive(LedgerPart(3, tuple(SALES[3:5]), 5, START))
    stale, replica.context.proposed = replica.context.proposed, []
    replica.context.epoch = 2
    replica.wait(1)
    replica.context.proposed = stale
    replica.refuse(NOT_LEADER)
    assert not replica.context.proposed
    replica.hear(replica.call(RegisterOrders), OrdersRegistered(START))
    assert replica.context.pushes[-1].message == FollowLedger(3)
    replica.page(*SALES[3:5])
    assert replica.state.watermark == 5


# --- forwarding ---


@only_purchases
def test_a_follower_forwards_a_purchase_relays_the_response_and_writes_the_only_activity_line() -> (
    None
):
    """The leader writes no activity line for a forwarded purchase."""
    backup = Orders(leading=False, replica=1, leader=0)
    backup.ask(purchase())
    call = backup.call(Purchase)
    assert (call.role, call.replica) == ("order", 0)
    assert call.payload == purchase(forwarded=True)
    primary = registered()
    primary.ask(call.payload)
    primary.hear(primary.call(TakeStock), StockTaken(SALES[0]))
    primary.commit()
    assert not primary.context.activity
    backup.context.now += 12
    backup.hear(call, primary.said().payload)
    said = backup.said()
    assert said.payload == OrderRecorded(SALES[0], repeated=False)
    assert said.timings == (("order", 12.0),)
    assert backup.context.activity == ["bought book 1"]
    backup.ask(purchase())
    backup.hear(backup.call(Purchase), OrderRecorded(SALES[0], repeated=True))
    assert backup.context.activity == ["bought book 1"]


def test_a_forwarded_purchase_is_not_forwarded_again() -> None:
    backup = Orders(leading=False, replica=1, epoch=6, leader=0)
    backup.ask(purchase(forwarded=True))
    assert backup.said().payload == NotLeader(0, 6)
    assert backup.none(Purchase)


@pytest.mark.parametrize("primary", [-1, 1])
def test_a_purchase_waits_at_most_a_second_for_a_leader_to_be_elected(primary: int) -> None:
    replica = Orders(leading=False, replica=1, epoch=6, leader=primary)
    replica.ask(purchase(1), "one")
    assert replica.orders.wake_at() == replica.context.now + 1_000
    replica.wait(999)
    assert not replica.context.said
    replica.wait(1)
    assert replica.said().payload == NotLeader(primary, 6)
    replica.ask(purchase(2), "two")
    replica.ask(purchase(2, forwarded=True), "three")
    replica.context.leader = 2
    replica.wait(1)
    assert replica.call(Purchase).replica == 2
    assert replica.said() == Said("three", NotLeader(2, 6), 0, ())
    replica.context.leader = primary
    replica.ask(purchase(3), "four")
    replica.see(heartbeat())
    replica.context.leading, replica.context.leader, replica.context.epoch = True, 1, 7
    replica.wait(1)
    replica.hear(replica.call(RegisterOrders), OrdersRegistered(START))
    assert isinstance(replica.call(TakeStock).payload, TakeStock)


def test_a_replica_that_has_seen_no_leader_since_its_start_rejects_a_purchase_at_once() -> None:
    replica = Orders(leading=False, epoch=0, leader=-1)
    replica.ask(purchase(1), "one")
    assert replica.said() == Said("one", NotLeader(-1, 0), 0, ())


def test_the_earliest_deadline_of_the_purchases_waiting_for_a_leader_sets_the_wake_up_time() -> (
    None
):
    replica = Orders(leading=False, leader=-1)
    replica.ask(purchase(1), "one", within_ms=600)
    replica.ask(purchase(2), "two", within_ms=300)
    assert replica.orders.wake_at() == replica.context.now + 300
    replica.wait(300)
    assert replica.said() == Said("two", NotLeader(-1, 1), 0, ())


def test_too_many_purchases_waiting_for_a_leader_are_rejected_as_overload() -> None:
    replica = Orders(leading=False, leader=-1)
    replica.ask(purchase(1), within_ms=10)
    replica.wait(10)
    assert isinstance(replica.said().payload, NotLeader), "it waits no more"
    for number in range(BUFFER_LIMIT + 1):
        replica.ask(purchase(request_id=f"r{number}"), number)
    assert isinstance(replica.said().payload, Overloaded)


def test_during_a_leadership_transfer_only_purchases_that_commit_are_acknowledged() -> None:
    """A purchase still at the catalog gets an unknown outcome at once. A proposed purchase gets it
    if its proposal fails."""
    replica = registered()
    for number in (1, 2, 3):
        replica.ask(purchase(number), number)
    takes = replica.takes()
    replica.hear(takes[0], StockTaken(SALES[0]))
    replica.hear(takes[1], StockTaken(SALES[1]))
    replica.context.leading = False
    replica.wait(1)
    assert replica.said() == Said(3, OutcomeUnknown("request-3"), 0, ())
    late = replica.context.proposed.pop()
    replica.commit()
    said = replica.said()
    assert (said.correlation_id, said.payload) == (1, OrderRecorded(SALES[0], repeated=False))
    replica.context.proposed = [late]
    replica.refuse()
    assert replica.said() == Said(2, OutcomeUnknown("request-2"), 0, ())
    assert not replica.orders._submissions._open


def test_a_follower_relays_rejections_and_reports_a_lost_forwarded_purchase_as_unknown() -> None:
    backup = Orders(leading=False, replica=1, leader=0)
    for heard, expected in (
        (None, OutcomeUnknown("request-1")),
        (PurchaseRefused("out_of_stock"), PurchaseRefused("out_of_stock")),
        (NotLeader(2, 4), NotLeader(2, 4)),
    ):
        backup.ask(purchase())
        backup.hear(backup.call(Purchase), heard)
        assert backup.said().payload == expected
    backup.ask(purchase(), within_ms=100)
    backup.wait(100)
    assert backup.said().payload == OutcomeUnknown("request-1")


def test_a_registration_fenced_by_another_group_is_a_mismatch_but_by_a_newer_epoch_is_not() -> None:
    replica = Orders()
    replica.see(heartbeat())
    replica.hear(replica.call(RegisterOrders), TakeFenced(EPOCH, START))
    assert replica.orders.status()["ledger_mismatch"] is False
    assert not replica.context.events
    assert replica.none(RegisterOrders)
    replica.wait(1_000)
    replica.hear(replica.call(RegisterOrders), TakeFenced(GROUP, START))
    assert replica.orders.status()["ledger_mismatch"] is True
