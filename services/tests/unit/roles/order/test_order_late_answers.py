"""The order service with responses that arrive late, twice, or just as it loses leadership."""

from collections.abc import Callable
from math import inf

import pytest

from emporium.core.contracts.messages.audit_requests import CopyDigest
from emporium.core.contracts.messages.catalog_requests import (
    FollowLedger,
    OrdersRegistered,
    RegisterOrders,
    StockTaken,
    TakeConflict,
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
    PurchaseConflict,
    ReadOrder,
)
from emporium.core.replication.effects import (
    UNKNOWN,
    Answer,
    Call,
    CallReply,
    Pushed,
    Request,
    Seen,
)
from emporium.roles.order.service import OPEN_LIMIT, OrderService
from emporium.roles.order.submissions import RESUBMIT_MS
from tests.support.fakes.fake_context import FakeContext, Said, heartbeat
from tests.support.in_memory.catalog_data import START
from tests.support.in_memory.orders_bench import (
    SALES,
    Orders,
    older_catalog,
    purchase,
    registered,
)

pytestmark = pytest.mark.usefixtures("kind")

ENTRIES: dict[str, Callable[[OrderService, FakeContext], None]] = {
    "request": lambda service, context: service.request(context, Request("x", CopyDigest(), inf)),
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
def test_a_former_leader_reports_its_open_purchase_as_unknown_before_it_handles_any_event(
    entry: str,
) -> None:
    replica = registered()
    replica.ask(purchase(1))
    end_leadership(replica)
    ENTRIES[entry](replica.orders, replica.context)
    assert replica.context.said[0] == Said("t", OutcomeUnknown("request-1"), 0, ())


def test_a_sale_that_arrives_as_leadership_is_lost_is_not_proposed() -> None:
    """The next leader gets the sale from the ledger."""
    replica = registered()
    replica.ask(purchase(1))
    call = replica.call(TakeStock)
    end_leadership(replica)
    replica.hear(call, StockTaken(SALES[0]))
    assert not replica.context.proposed
    assert replica.said().payload == OutcomeUnknown("request-1")


def test_a_former_leader_sends_nothing_more_to_the_catalog() -> None:
    replica = registered()
    replica.context.take_pushes()
    end_leadership(replica)
    replica.wait(3_000)
    replica.wait(3_000)
    assert not replica.context.calls
    assert not replica.context.pushes


def test_a_reelected_leader_reports_a_pending_proposal_of_its_old_epoch_as_unknown() -> None:
    """That proposal may never commit."""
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


@older_catalog
def test_a_rejection_that_arrives_after_the_sale_is_ignored() -> None:
    replica = registered()
    replica.ask(purchase(1))
    call = replica.call(TakeStock)
    replica.page(SALES[0])
    assert replica.said().payload == OrderRecorded(SALES[0], repeated=False)
    replica.hear(call, TakeConflict())
    assert not replica.context.said


def test_a_late_catalog_error_does_not_fail_an_order_that_commits_in_a_leader_transfer() -> None:
    replica = registered()
    replica.ask(purchase(1))
    call = replica.call(TakeStock)
    replica.hear(call, StockTaken(SALES[0]))
    replica.context.leading = False
    replica.hear(call, Overloaded(5))
    assert not replica.context.said
    replica.commit()
    assert replica.said().payload == OrderRecorded(SALES[0], repeated=False)


def test_a_sale_from_one_attempt_wins_over_a_rejection_of_another_attempt() -> None:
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


def test_a_purchase_is_not_resubmitted_once_its_sale_has_arrived() -> None:
    """This also holds in the step that shows a newer catalog leader, and after a new
    registration."""
    replica = registered()
    replica.ask(purchase(1))
    [old] = replica.takes()
    replica.ask(purchase(2))
    [other] = replica.takes()
    replica.orders.seen(
        replica.context, Seen(heartbeat(replica=1, epoch=2), replica.catalog_version)
    )
    replica.hear(old, StockTaken(SALES[0]))
    [again] = replica.takes()
    assert ids([again]) == ["request-2"]
    replica.hear(other, Overloaded(5))
    replica.hear(again, TakeFenced("group", START))
    replica.hear(replica.call(RegisterOrders), OrdersRegistered(START))
    assert ids(replica.takes()) == ["request-2"]


# --- takes again ---


def test_after_registering_again_the_leader_resends_at_once_only_the_fenced_purchase() -> None:
    """Of three purchases, one is in flight, one has its sale, and one was fenced."""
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
def test_a_catalog_redirect_changes_the_ledger_subscription_only_if_it_names_a_newer_leader(
    epoch: int, followed: list[int]
) -> None:
    replica = registered()
    replica.context.take_pushes()
    replica.ask(purchase(1))
    replica.hear(replica.call(TakeStock), NotLeader(2, epoch))
    sent = [each for each in replica.context.pushes if isinstance(each.message, FollowLedger)]
    assert [each.replica for each in sent] == followed


def test_a_resubmission_that_finds_the_catalog_overloaded_is_retried_after_a_pause() -> None:
    """The outcome of the first attempt is still unknown."""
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
def test_a_purchase_past_its_deadline_fails_without_reaching_the_catalog(left_ms: float) -> None:
    replica = registered()
    replica.ask(purchase(1), within_ms=left_ms)
    assert replica.none(TakeStock)
    assert isinstance(replica.said().payload, Unavailable)


# --- orders that aren't as asked, and tables that are full ---


@older_catalog
def test_a_purchase_gets_a_conflict_if_the_ledger_has_a_different_sale_with_its_key() -> None:
    """The sale arrives from the ledger while the request is in flight. No activity line is
    written."""
    replica = registered()
    replica.ask(purchase(1, quantity=2))
    replica.page(SALES[0])
    assert replica.said().payload == PurchaseConflict()
    assert not replica.context.activity


def test_requests_beyond_the_limit_of_open_requests_are_rejected_until_some_finish() -> None:
    replica = Orders()
    for number in range(OPEN_LIMIT):
        replica.orders.request(replica.context, Request(number, ReadOrder(1, "local"), inf))
    assert not replica.context.said
    replica.ask(CopyDigest())
    assert isinstance(replica.said().payload, Overloaded)
    replica.confirm()
    replica.context.take_said()
    replica.ask(CopyDigest())
    assert not isinstance(replica.said().payload, Overloaded)


def test_a_late_rejection_does_not_end_a_retry_that_waits_for_registration() -> None:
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


def test_a_late_rejection_does_not_end_a_retry_that_has_its_own_attempt_in_flight() -> None:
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


def test_orders_restored_from_a_backup_do_not_count_as_missed_orders_in_the_status() -> None:
    """They came with the group's data set."""
    replica = registered()
    for sale in SALES[:3]:
        replica.state.orders.append(0, sale)
    assert replica.orders.status()["missed_orders"] == 0
