"""The order service executes a purchase exactly once, despite lost, late and repeated messages."""

import pytest

from emporium.core.contracts.messages.catalog_requests import (
    SELL,
    FindOutcome,
    FollowLedger,
    OrdersRegistered,
    RegisterOrders,
    StockTaken,
    TakeConflict,
    TakeFenced,
    TakeRefused,
    TakeStock,
)
from emporium.core.contracts.messages.failures import (
    Malformed,
    NotLeader,
    OutcomeUnknown,
    Overloaded,
    Unavailable,
)
from emporium.core.contracts.messages.order_requests import (
    FindPurchase,
    OrderRecorded,
    PurchaseConflict,
    PurchaseRefused,
    ReadOrder,
)
from emporium.core.replication.effects import OVERLOADED
from emporium.roles.order.ledger_follower import RETRY_MS
from emporium.roles.order.service import OrderService
from emporium.roles.order.submissions import _MAX_OPEN, RESUBMIT_MS
from tests.support.fakes.fake_context import heartbeat
from tests.support.in_memory.catalog_data import START
from tests.support.in_memory.orders_bench import (
    SALES,
    older_catalog,
    only_purchases,
    purchase,
    registered,
)

pytestmark = pytest.mark.usefixtures("kind")


def test_a_purchase_requests_a_stock_deduction_and_is_acknowledged_after_its_order_commits(
    kind,
) -> None:
    """The stock deduction carries the client's idempotency key."""
    replica = registered(group="mine", epoch=4)
    replica.ask(purchase(), within_ms=2_000)
    call = replica.call(TakeStock)
    take = call.payload
    assert (call.role, call.replica) == ("catalog", 0)
    assert isinstance(take, TakeStock)
    assert (take.request_id, take.order_group, take.order_epoch) == ("request-1", "mine", 4)
    assert take.deadline_stamp == START + 2_000
    replica.context.now += 7
    replica.hear(call, StockTaken(SALES[0]))
    assert not replica.context.said
    replica.commit()
    said = replica.said()
    assert said.payload == OrderRecorded(SALES[0], repeated=False)
    assert said.timings == (("catalog", 7.0),)
    assert replica.context.activity == (["bought book 1"] if kind != "cart" else [])


def test_a_rejection_from_the_catalog_is_passed_on_and_nothing_is_proposed() -> None:
    for fact, expected in (
        (TakeRefused("out_of_stock"), PurchaseRefused("out_of_stock")),
        (TakeConflict(), PurchaseConflict()),
        (Malformed("item", "x"), Malformed("item", "x")),
        (Overloaded(9), Overloaded(9)),
    ):
        replica = registered()
        replica.ask(purchase())
        replica.hear(replica.call(TakeStock), fact)
        assert replica.said().payload == expected
        assert not replica.context.proposed


def test_concurrent_requests_with_one_key_each_time_out_at_their_own_deadline() -> None:
    """The catalog never responds, so every outcome is unknown."""
    replica = registered()
    for name, within_ms in (("first", 100), ("early", 50), ("late", 300)):
        replica.ask(purchase(), name, within_ms)
    for wait_ms, name in ((50, "early"), (50, "first"), (200, "late")):
        assert not replica.context.said
        replica.wait(wait_ms)
        said = replica.said()
        assert (said.correlation_id, said.payload) == (name, OutcomeUnknown("request-1"))


def test_an_unanswered_order_of_one_line_is_resubmitted_at_a_fixed_interval() -> None:
    """It adds little to the catalog's backlog."""
    replica = registered()
    replica.ask(purchase())
    for _ in range(4):
        replica.call(TakeStock)
        replica.wait(RESUBMIT_MS)


def test_the_deadline_of_a_finished_request_does_not_end_a_later_request_with_its_key() -> None:
    replica = registered()
    replica.ask(purchase(), "first", 100)
    replica.hear(replica.call(TakeStock), Malformed("item", "x"))
    assert replica.said().correlation_id == "first"
    replica.ask(purchase(), "again", 200)
    replica.wait(100)
    assert not replica.context.said


def test_too_many_concurrent_requests_are_rejected_as_overload() -> None:
    replica = registered()
    for number in range(_MAX_OPEN + 1):
        replica.ask(purchase(request_id=f"more-{number}"), number)
    assert isinstance(replica.said().payload, Overloaded)
    assert replica.none(FindOutcome)


def test_an_invalid_request_is_rejected_with_the_name_of_the_field() -> None:
    replica = registered()
    for payload, field in (
        (purchase(quantity=0), "quantity"),
        (purchase(request_id=""), "request_id"),
        (ReadOrder(1, "x"), "read"),
        (FindPurchase(""), "request_id"),
        (StockTaken(SALES[0]), "payload"),
    ):
        replica.ask(payload)
        said = replica.said().payload
        assert isinstance(said, Malformed)
        assert said.field.endswith(field)


# --- sequence ---


def test_orders_are_recorded_in_ledger_order_when_responses_arrive_out_of_order() -> None:
    replica = registered()
    replica.ask(purchase(1), "one")
    replica.ask(purchase(2), "two")
    first, second = replica.takes()
    replica.hear(second, StockTaken(SALES[1]))
    replica.commit()
    assert not replica.context.said
    replica.hear(first, StockTaken(SALES[0]))
    replica.commit()
    assert [reply.correlation_id for reply in replica.context.take_said()] == ["one", "two"]
    assert replica.state.watermark == 2


@older_catalog
def test_a_purchase_gets_its_order_from_the_ledger_stream_of_an_older_catalog() -> None:
    replica = registered()
    replica.ask(purchase(1))
    replica.call(TakeStock)
    replica.page(SALES[0])
    assert replica.said().payload == OrderRecorded(SALES[0], repeated=False)


def test_a_gap_in_the_sales_is_requested_from_the_ledger_at_once() -> None:
    """Sale 3 has arrived, but 1 and 2 are missing, so the ledger is requested after 0, not after
    3."""
    replica = registered()
    replica.wait(RETRY_MS)
    replica.context.take_pushes()
    replica.ask(purchase(3))
    replica.hear(replica.call(TakeStock), StockTaken(SALES[2]))
    assert [each.message for each in replica.context.pushes] == [FollowLedger(0)]
    replica.page(*SALES[:3])
    assert replica.said().payload == OrderRecorded(SALES[2], repeated=False)
    assert replica.state.watermark == 3


def test_failed_proposals_are_retried_in_order_after_a_pause() -> None:
    replica = registered()
    replica.ask(purchase(1), "one")
    replica.ask(purchase(2), "two")
    for sale, call in zip(SALES, replica.takes(), strict=False):
        replica.hear(call, StockTaken(sale))
    replica.refuse(OVERLOADED)
    assert not replica.context.said
    replica.wait(50)
    replica.commit()
    assert [reply.payload for reply in replica.context.take_said()] == [
        OrderRecorded(SALES[0], repeated=False),
        OrderRecorded(SALES[1], repeated=False),
    ]


# --- retries ---


def test_a_lost_stock_deduction_is_retried_with_the_same_key_until_the_deadline() -> None:
    replica = registered()
    replica.ask(purchase(), within_ms=1_500)
    for outcome, pause in (
        (None, RESUBMIT_MS),
        (OutcomeUnknown("request-1"), RETRY_MS),
        (Unavailable("x"), RETRY_MS),
        (NotLeader(-1, 0), RETRY_MS),
    ):
        call = replica.call(TakeStock)
        assert isinstance(call.payload, TakeStock)
        assert call.payload.request_id == "request-1"
        replica.hear(call, outcome)
        replica.wait(pause - 1)
        assert replica.none(TakeStock)
        replica.wait(1)
    replica.wait(1_000)
    assert replica.said().payload == OutcomeUnknown("request-1")
    replica.wait(1_000)
    assert not replica.context.said


def test_pending_purchases_are_resubmitted_at_once_to_a_new_catalog_leader() -> None:
    """A late sale from the old leader is still used, but a late failure is ignored."""
    replica = registered()
    replica.ask(purchase(1), "one")
    replica.ask(purchase(2), "two")
    old = replica.takes()
    replica.see(heartbeat(replica=1, epoch=2, stamp=START + 500))
    new = replica.takes()
    assert [call.replica for call in new] == [1, 1]
    assert [call.payload.request_id for call in new] == ["request-1", "request-2"]  # type: ignore[attr-defined]
    replica.hear(old[1], Overloaded(5))
    replica.hear(old[0], StockTaken(SALES[0]))
    replica.commit()
    assert replica.said().correlation_id == "one"
    replica.hear(new[0], StockTaken(SALES[0]))
    replica.hear(new[1], StockTaken(SALES[1]))
    replica.commit()
    assert replica.said().correlation_id == "two"
    assert replica.state.watermark == 2


def test_a_late_failure_of_an_earlier_request_does_not_fail_a_retry_with_its_key() -> None:
    """The earlier attempt had no effect, but the retry may still succeed."""
    replica = registered()
    replica.ask(purchase(), within_ms=10)
    first = replica.call(TakeStock)
    replica.wait(10)
    assert replica.said().payload == OutcomeUnknown("request-1")
    replica.ask(purchase())
    replica.hear(first, Overloaded(5))
    assert not replica.context.said
    replica.hear(replica.call(TakeStock), Overloaded(5))
    assert replica.said().payload == Overloaded(5)


def test_a_redirect_to_a_newer_catalog_leader_is_followed_at_once() -> None:
    replica = registered()
    replica.ask(purchase())
    replica.hear(replica.call(TakeStock), NotLeader(2, 5))
    assert replica.call(TakeStock).replica == 2


def test_a_stock_deduction_that_the_catalog_finds_expired_is_resent_with_a_new_deadline() -> None:
    """The catalog decided nothing, so the same key can be sent again."""
    replica = registered()
    replica.ask(purchase(), within_ms=400)
    replica.hear(replica.call(TakeStock), TakeFenced("deadline", START + 90_000))
    again = replica.call(TakeStock).payload
    assert isinstance(again, TakeStock)
    assert again.deadline_stamp == START + 90_400


def test_a_stock_deduction_expires_at_most_30_seconds_after_the_last_known_catalog_time() -> None:
    """The replica's own clock plays no part."""
    replica = registered(clock=5)
    replica.see(heartbeat(stamp=START + 3))
    replica.ask(purchase(), within_ms=10**6)
    take = replica.call(TakeStock).payload
    assert isinstance(take, TakeStock)
    assert take.deadline_stamp == START + 3 + 30_000


def test_a_purchase_has_an_unknown_outcome_if_the_catalog_fences_the_order_leaders_epoch() -> None:
    """A newer leader of this group is already selling."""
    replica = registered()
    replica.ask(purchase())
    replica.hear(replica.call(TakeStock), TakeFenced("epoch", START))
    assert replica.said().payload == OutcomeUnknown("request-1")


def test_a_leader_registers_again_and_retries_if_the_catalog_does_not_know_its_group() -> None:
    """This happens after a restore of the catalog."""
    replica = registered()
    replica.ask(purchase())
    replica.hear(replica.call(TakeStock), TakeFenced("group", START))
    assert replica.none(TakeStock)
    replica.hear(replica.call(RegisterOrders), OrdersRegistered(START))
    replica.hear(replica.call(TakeStock), StockTaken(SALES[0]))
    replica.commit()
    assert replica.said().payload == OrderRecorded(SALES[0], repeated=False)


def test_catalog_overload_is_a_definite_failure_only_for_the_first_attempt() -> None:
    """The rejection of a second attempt says nothing about the outcome of the first."""
    replica = registered()
    replica.ask(purchase(), within_ms=RESUBMIT_MS + 70)
    replica.call(TakeStock)
    replica.wait(RESUBMIT_MS)
    replica.hear(replica.call(TakeStock), Overloaded(5))
    assert not replica.context.said
    replica.wait(70)
    assert replica.said().payload == OutcomeUnknown("request-1")


@only_purchases
def test_a_buy_only_shop_rejects_a_sell_order_as_malformed() -> None:
    replica = registered()
    replica.service = OrderService(replica.service.state, sides=("buy",))  # type: ignore[attr-defined]
    replica.ask(purchase(side=SELL))
    said = replica.said().payload
    assert isinstance(said, Malformed)
    assert said.field == "side"
    assert replica.none(TakeStock)


def test_the_catalog_timing_in_the_reply_is_measured_to_the_first_arrival_of_the_sale() -> None:
    """The ledger stream may deliver the sale again while its order waits to commit."""
    replica = registered()
    replica.ask(purchase(1))
    call = replica.call(TakeStock)
    for _ in range(2):
        replica.context.now += 7
        replica.hear(call, StockTaken(SALES[0]))
    replica.commit()
    assert replica.said().timings == (("catalog", 7.0),)
