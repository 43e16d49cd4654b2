"""When the ledger follower registers and requests the ledger, and how it handles the responses."""

from math import inf
from typing import Any

import pytest

from emporium.core.contracts.messages.catalog_requests import (
    FollowLedger,
    LedgerMismatch,
    LedgerPart,
    OrdersBehind,
    OrdersRegistered,
    RegisterOrders,
    Sale,
    TakeFenced,
)
from emporium.core.contracts.messages.failures import NotLeader
from emporium.core.contracts.messages.order_requests import RecordSales
from emporium.core.contracts.rules.limits import EPOCH, FOLLOWED_SALES, GROUP
from emporium.core.node.pending_requests import PendingRequests
from emporium.core.replication import wire
from emporium.core.replication.effects import Call
from emporium.roles.order.catalog_watch import CatalogWatch
from emporium.roles.order.ledger_follower import (
    MISMATCH_RETRY_MS,
    RENEW_MS,
    RETRY_MS,
    LedgerFollower,
)
from emporium.roles.order.recorder import SaleRecorder
from emporium.roles.order.sequencer import BUFFER_LIMIT
from emporium.roles.order.state_machine import OrderState
from tests.support.fakes.fake_context import FakeContext, heartbeat
from tests.support.in_memory.catalog_data import START, sales_of

ROOM = BUFFER_LIMIT // 2
SALES = sales_of(ROOM + 1)
LOST = LedgerMismatch(0, "x")


class Feed:
    """A follower over parts of its own; the test is the catalog."""

    def __init__(self, **context: Any) -> None:
        self.context = FakeContext(**context)
        self.state = OrderState()
        self.pending_requests = PendingRequests(100)
        self.watch = CatalogWatch()
        self.recorder = SaleRecorder(self.state, self.pending_requests, lambda *_: None)
        self.follower = LedgerFollower(
            self.state,
            self.pending_requests,
            self.watch,
            self.recorder,
            self._observe,
        )

    def _observe(self, context: Any, *rows: tuple[Sale, str]) -> None:
        self.recorder.sequencer.extend(rows)
        self.recorder.flush(context)

    def begin(self) -> None:
        """A leader begins."""
        self.recorder.start()
        self.follower.start(self.context)

    def see(self, **changed: Any) -> None:
        """A heartbeat of the catalog's leader."""
        self.watch.observe(heartbeat(stamp=START, **changed), self.context.now)

    def due(self, after_ms: float = 0.0) -> list[Call]:
        """The registrations that are sent when so much time has passed."""
        self.context.now += after_ms
        self.follower.tick(self.context)
        return self.context.take_calls()

    def asked(self, after_ms: float = 0.0) -> list[int]:
        """The sales after which the ledger is asked for when so much time has passed."""
        self.context.now += after_ms
        self.follower.tick(self.context)
        sent = self.context.take_pushes()
        assert {(each.role, each.replica) for each in sent} <= {("catalog", self.watch.leader)}
        assert all(isinstance(each.message, FollowLedger) for each in sent)
        return [each.message.after for each in sent]

    def bring(self, *sales: Sale, length: int = 0) -> None:
        """A part of the ledger comes."""
        after = sales[0].number - 1 if sales else 0
        self.follower.observe(self.context, LedgerPart(after, sales, length, START + 7))

    def hear(self, call: Call, payload: object) -> None:
        """The answer to a call."""
        self.pending_requests.resume(self.context, call.correlation_id, payload)

    def record(self, *sales: Sale) -> None:
        """The state takes them, by the log."""
        for sale in sales:
            self.context.applied += 1
            self.state.apply(self.context.applied, wire.encode(RecordSales((sale,))))
        self.recorder.flush(self.context)

    def wakes_in(self) -> float:
        """How long from now."""
        return self.follower.wake_at() - self.context.now


def begun(**context: Any) -> tuple[Feed, Call]:
    """A feed whose leadership has begun, and its registration."""
    feed = Feed(**context)
    feed.see()
    feed.begin()
    [register] = feed.due()
    return feed, register


def registered() -> Feed:
    """A feed that is registered, and has asked for the ledger."""
    feed, register = begun()
    feed.hear(register, OrdersRegistered(START))
    assert feed.asked() == [0]
    return feed


# --- when it runs ---


def test_nothing_is_sent_before_leadership_starts_or_while_no_catalog_is_known() -> None:
    feed = Feed()
    assert (feed.follower.registered, feed.follower.mismatch) == (False, "")
    feed.see()
    assert feed.due(10_000) == []
    assert feed.follower.wake_at() == inf
    alone = Feed()
    alone.begin()
    assert alone.due(10_000) == []
    assert alone.follower.wake_at() == inf


def test_a_new_leader_sends_one_registration_and_requests_no_sales_while_it_is_pending() -> None:
    """Until the catalog responds, the leader does not know whether the ledger contains its
    orders."""
    feed = Feed(group="mine", epoch=3)
    feed.see(replica=2)
    feed.begin()
    assert feed.wakes_in() == 0
    [register] = feed.due()
    assert register.payload == RegisterOrders("mine", 3, 0, "")
    assert (register.role, register.replica) == ("catalog", 2)
    assert register.deadline == feed.context.now + 2_000
    assert feed.follower.wake_at() == inf
    assert feed.due(1_000) == []
    assert feed.asked() == []


def test_a_former_leader_sends_nothing_and_clears_its_registration_and_mismatch() -> None:
    feed = registered()
    feed.follower.stop()
    assert not feed.follower.registered
    assert feed.follower.wake_at() == inf
    feed.bring(SALES[0])
    assert feed.recorder.sequencer.reach == 0
    feed.begin()
    [register] = feed.due()
    feed.hear(register, LOST)
    assert feed.follower.mismatch
    feed.follower.stop()
    assert not feed.follower.mismatch
    assert feed.follower.wake_at() == inf
    assert feed.due(10_000) == []


def test_a_reelected_leader_registers_at_once_even_if_it_was_behind_the_ledger_before() -> None:
    feed, register = begun()
    feed.hear(register, OrdersBehind(5))
    feed.follower.stop()
    feed.begin()
    assert len(feed.due()) == 1


def test_a_reelected_leader_ignores_the_response_to_its_earlier_registration() -> None:
    feed, register = begun()
    feed.follower.stop()
    feed.begin()
    feed.hear(register, LOST)
    assert not feed.follower.mismatch


# --- registration ---


def test_a_registration_without_a_response_is_retried_after_a_pause() -> None:
    feed, register = begun()
    feed.hear(register, None)
    assert feed.wakes_in() == RETRY_MS
    assert feed.due(RETRY_MS - 1) == []
    assert len(feed.due(1)) == 1


@pytest.mark.parametrize(
    ("primary", "epoch", "pause"), [(2, 5, 0), (-1, 5, RETRY_MS), (2, 1, RETRY_MS)]
)
def test_a_redirected_registration_is_retried_at_once_only_for_a_newer_leader(
    primary: int, epoch: int, pause: float
) -> None:
    feed, register = begun()
    feed.hear(register, NotLeader(primary, epoch))
    assert feed.wakes_in() == pause
    if pause:
        assert feed.due(pause - 1) == []
    [again] = feed.due(1)
    assert again.replica == (0 if pause else 2)


def test_a_pending_registration_moves_to_a_new_catalog_leader_and_ignores_the_old_response() -> (
    None
):
    """A completed registration is not repeated, because it is in the catalog's log."""
    feed, register = begun()
    feed.see(replica=1, epoch=2)
    feed.follower.look_again(feed.context)
    [again] = feed.due()
    assert again.replica == 1
    feed.hear(register, OrdersRegistered(START))
    assert not feed.follower.registered
    feed.hear(again, None)
    feed.see(replica=2, epoch=3)
    feed.follower.look_again(feed.context)
    assert len(feed.due()) == 1
    going_on = registered()
    going_on.see(replica=2, epoch=3)
    going_on.follower.look_again(going_on.context)
    assert going_on.due() == [], "the registration is in the catalog's log"
    assert going_on.asked() == [0]


@pytest.mark.parametrize(
    "answer",
    [OrdersRegistered(START + 7), TakeFenced(EPOCH, START + 7), TakeFenced(GROUP, START + 7)],
)
def test_every_response_with_a_timestamp_updates_the_known_catalog_time(answer: object) -> None:
    """Deadlines of stock deductions are computed from that time."""
    feed, register = begun()
    feed.hear(register, answer)
    assert feed.watch.stamp == START + 7
    again = registered()
    again.bring()
    assert again.watch.stamp == START + 7


def test_the_order_leader_registers_with_the_catalog_once_until_told_to_register_again() -> None:
    """The service demands it when the catalog fences a request because of its group."""
    feed = registered()
    assert feed.follower.registered
    assert feed.due(10_000) == []
    assert not feed.context.events
    feed.follower.register_again()
    assert not feed.follower.registered
    assert len(feed.due()) == 1


def test_an_order_leader_that_lacks_sales_registers_again_once_it_has_recorded_them_all() -> None:
    feed, register = begun()
    feed.hear(register, OrdersBehind(2))
    assert feed.asked() == [0]
    feed.bring(*SALES[:2])
    feed.record(SALES[0])
    assert feed.due(10_000) == []
    feed.record(SALES[1])
    [register] = feed.due()
    assert register.payload == RegisterOrders("group", 1, 2, SALES[1].chain)


# --- mismatches ---


@pytest.mark.parametrize("answer", [LOST, TakeFenced(GROUP, START)])
def test_during_a_ledger_mismatch_the_order_leader_retries_registering_but_requests_no_sales(
    answer: object,
) -> None:
    """The event log records the start and the end of the mismatch once each."""
    feed, register = begun()
    feed.hear(register, answer)
    reason = feed.follower.mismatch
    for _ in range(3):
        assert feed.wakes_in() == MISMATCH_RETRY_MS
        assert feed.due(MISMATCH_RETRY_MS - 1) == []
        [register] = feed.due(1)
        assert feed.asked() == []
        feed.hear(register, answer)
    assert feed.context.events == [f"ledger_mismatch {reason}"]
    [register] = feed.due(MISMATCH_RETRY_MS)
    feed.hear(register, OrdersRegistered(START))
    assert (feed.follower.registered, feed.follower.mismatch) == (True, "")
    assert [report.split()[0] for report in feed.context.events] == [
        "ledger_mismatch",
        "ledger_found",
    ]
    assert feed.asked() == [0]


def test_a_mismatch_with_a_new_reason_replaces_the_old_reason_and_adds_an_event_log_line() -> None:
    feed, register = begun()
    feed.hear(register, LOST)
    [register] = feed.due(MISMATCH_RETRY_MS)
    feed.hear(register, TakeFenced(GROUP, START))
    assert "another order group" in feed.follower.mismatch
    assert [report.split()[0] for report in feed.context.events] == ["ledger_mismatch"] * 2


def test_a_ledger_mismatch_clears_when_the_catalog_says_the_order_group_is_only_behind() -> None:
    feed, register = begun()
    feed.hear(register, LOST)
    [register] = feed.due(MISMATCH_RETRY_MS)
    feed.hear(register, OrdersBehind(5))
    assert not feed.follower.mismatch
    assert feed.context.events[-1].startswith("ledger_found")
    assert feed.asked() == [0]


def test_a_registration_fenced_by_a_newer_epoch_schedules_a_retry_and_reports_no_mismatch() -> None:
    """Nothing is wrong: a newer leader of the same group handles the purchases."""
    feed, register = begun()
    feed.hear(register, TakeFenced(EPOCH, START))
    assert feed.wakes_in() == MISMATCH_RETRY_MS
    assert (feed.follower.mismatch, feed.context.events) == ("", [])


# --- the ledger ---


def test_the_ledger_subscription_is_renewed_periodically_from_the_newest_sale() -> None:
    """The last part of the ledger may have been lost."""
    feed = registered()
    feed.bring(*SALES[:3])
    assert feed.wakes_in() == RENEW_MS
    assert feed.asked(RENEW_MS - 1) == []
    assert feed.asked(1) == [3]


def test_missing_sales_are_requested_at_once_but_at_most_once_per_retry_interval() -> None:
    """The sales that were last requested may still be on their way."""
    feed = registered()
    feed.bring(SALES[4])
    assert feed.asked(RETRY_MS - 1) == []
    assert feed.asked(1) == [0]
    feed.context.now += RETRY_MS
    feed.bring(SALES[5])
    assert feed.asked() == [0]
    feed.bring(*SALES[:4])
    assert feed.recorder.sequencer.reach == 6
    assert feed.asked() == []


def test_the_order_leader_requests_more_sales_once_half_of_those_requested_have_arrived() -> None:
    """The catalog sends at most `FOLLOWED_SALES` sales for one request."""
    feed = registered()
    half = FOLLOWED_SALES // 2
    feed.bring(*SALES[: half - 1])
    assert feed.asked() == []
    feed.bring(SALES[half - 1])
    assert feed.asked() == [half]


def test_no_more_sales_are_requested_while_unrecorded_sales_fill_half_of_the_buffer() -> None:
    feed = registered()
    feed.bring(*SALES[:ROOM])
    assert feed.asked(10_000) == []
    assert feed.follower.wake_at() == inf
    feed.record(SALES[0])
    assert feed.asked() == [ROOM]


def test_a_leader_requests_the_ledger_at_once_after_it_registers_again() -> None:
    """The catalog may be a different one, which does not stream to this leader yet."""
    feed = registered()
    feed.follower.register_again()
    [register] = feed.due()
    feed.hear(register, OrdersRegistered(START))
    assert feed.asked() == [0]
