"""The catalog service: its responses to writes and reads, and the ledger stream."""

import json
from itertools import count
from typing import Any
from unittest.mock import ANY

import pytest

from emporium.core.contracts.messages.audit_requests import CopyDigest, DigestCopy
from emporium.core.contracts.messages.catalog_requests import (
    SELL,
    ChangeItem,
    FindOutcome,
    FollowLedger,
    ForwardChange,
    ItemChanged,
    ItemFound,
    ItemList,
    ItemMissing,
    LedgerPart,
    NoOutcome,
    OrdersRegistered,
    QueryItem,
    QueryTopic,
    RegisterOrders,
    RequestTake,
    StockTaken,
    Take,
    TakeConflict,
    TakeDecided,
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
from emporium.core.contracts.messages.shop_requests import EditItems, ItemEdit
from emporium.core.contracts.rules.limits import FOLLOWED_MS, FOLLOWED_SALES, TAKE_LIFE_MS
from emporium.core.replication import wire
from emporium.core.replication.effects import (
    NOT_LEADER,
    OVERLOADED,
    TOO_LARGE,
    UNAVAILABLE,
    CallReply,
    Request,
)
from emporium.roles.catalog.idempotency.refusals import COST_BYTES, KEEP_MS
from emporium.roles.catalog.replica.ledger_feed import FOLLOWERS_LIMIT
from emporium.roles.catalog.service import OPEN_LIMIT, CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.fakes.fake_context import FakeContext, Replica, Said
from tests.support.in_memory.catalog_data import ORDERS, START, open_catalog, take_stock

FIRST_NUMBER = 7
NUMBERS = count(FIRST_NUMBER)  # an order replica gives each take another one


def catalog(**context: Any) -> Replica:
    """A leading catalog with its data set and an registered order group."""
    state = open_catalog()
    return Replica(state, CatalogService(state), FakeContext(**context))


def request(replica: Replica, payload: object) -> None:
    """A request comes in; a take is one of an order replica that follows the ledger."""
    if not isinstance(payload, TakeStock):
        replica.ask(payload)
        return
    after = replica.machine.ledger.length  # type: ignore[attr-defined]
    replica.receive(
        FollowLedger(after), RequestTake(next(NUMBERS), payload), role="order", replica=1
    )


def answer(replica: Replica) -> Said:
    """The one reply since the last look, or what became of a take."""
    said = replica.context.take_said()
    for sent in replica.context.take_pushes():
        assert (sent.role, sent.replica) == ("order", 1)
        if isinstance(sent.message, TakeDecided):
            assert sent.message.number >= FIRST_NUMBER
            said.append(Said(sent.message.request_id, sent.message.outcome, sent.index, ()))
        else:
            sales = sent.message.sales
            said += [Said(sale.request_id, StockTaken(sale), sent.index, ()) for sale in sales]
    assert len(said) == 1, said
    return said[0]


def take(replica: Replica, request_id: str, item: str = "1", **changes: Any) -> Any:
    """A take that commits; gives the answer."""
    request(replica, take_stock(request_id, item, **changes))
    replica.commit()
    return answer(replica).payload


def test_a_stock_deduction_is_answered_only_after_it_is_applied() -> None:
    """Like a sale, a rejection waits until its index is visible."""
    replica = catalog()
    request(replica, take_stock("r1"))
    assert not replica.context.pushes
    (_, command) = replica.context.proposed[0]
    proposed = wire.decode(command)
    assert isinstance(proposed, Take)
    assert proposed.stamp == replica.context.clock
    replica.commit()
    said = answer(replica)
    assert isinstance(said.payload, StockTaken)
    assert replica.context.applied == 3
    assert replica.context.activity == ["query_by_item,1", "update,1,na,-1"]
    request(replica, take_stock("r2", quantity=1_000))
    replica.commit()
    said = answer(replica)
    assert said.payload == TakeRefused("out_of_stock")
    assert said.index == replica.context.applied == 4


def test_a_retry_gets_the_stored_outcome() -> None:
    """The stock is not checked again, and the response waits until its index is visible."""
    replica = catalog()
    first = take(replica, "r1")
    replica.context.activity.clear()
    request(replica, take_stock("r1"))
    replica.commit()
    said = answer(replica)
    assert said.payload == first
    assert said.index == replica.context.applied
    request(replica, take_stock("r1", quantity=2))
    replica.commit()
    assert answer(replica).payload == TakeConflict()
    assert not replica.context.activity


def test_a_sale_is_timestamped_with_the_later_of_cluster_time_and_the_leaders_clock() -> None:
    """A leader with a slow clock does not turn cluster time back."""
    replica = catalog(clock=START - 5)
    sold = take(replica, "r1")
    assert sold.sale.stamp == START
    replica.context.clock = START + 9
    assert take(replica, "r2").sale.stamp == START + 9


def test_a_follower_replies_not_leader_to_deductions_registrations_and_forwarded_changes() -> None:
    replica = catalog(leading=False, leader=2, epoch=7)
    asked = (
        take_stock("r1"),
        ForwardChange(ChangeItem("1", 5, None, "c")),
        RegisterOrders(ORDERS, 1, 0, ""),
    )
    for payload in asked:
        request(replica, payload)
        assert answer(replica).payload == NotLeader(2, 7)
    assert not replica.context.proposed


@pytest.mark.parametrize("payload", [TakeRefused("out_of_stock"), NotLeader(1, 8), None])
def test_a_follower_forwards_an_item_change_and_relays_the_response(payload: object) -> None:
    """The change is marked as forwarded. If the call is lost, the outcome is unknown."""
    replica = catalog(leading=False, leader=2, epoch=7)
    change = ChangeItem("1", 5, None, "c")
    replica.ask(change)
    (call,) = replica.context.calls
    assert (call.role, call.replica, call.payload) == ("catalog", 2, ForwardChange(change))
    replica.service.called(replica.context, CallReply(call.correlation_id, payload))
    assert answer(replica).payload == (OutcomeUnknown("c") if payload is None else payload)
    assert not replica.context.proposed


def test_a_follower_does_not_forward_an_item_edit_that_was_already_forwarded() -> None:
    """Two followers with outdated views must not pass it back and forth."""
    replica = catalog(leading=False, leader=2, epoch=7)
    write = EditItems("e", (ItemEdit("1", price=5),))
    replica.ask(write)
    (call,) = replica.context.calls
    request(replica, call.payload)
    assert answer(replica).payload == NotLeader(2, 7)
    assert len(replica.context.calls) == 1


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        (NOT_LEADER, NotLeader(0, 1)),
        (OVERLOADED, Overloaded()),
        (TOO_LARGE, Malformed("command", ANY)),
        ("unknown", OutcomeUnknown("r1")),
    ],
)
def test_a_deduction_whose_log_proposal_fails_gets_an_error_that_matches_the_cause(
    status: str, expected: object
) -> None:
    """The error is definite unless the entry may still be committed."""
    replica = catalog()
    request(replica, take_stock("r1"))
    replica.refuse(status)
    assert answer(replica).payload == expected


def test_a_timed_out_deduction_has_an_unknown_outcome_and_may_still_commit() -> None:
    """The client gets one reply, and the core's late response is dropped."""
    replica = catalog()
    request(replica, take_stock("r1", deadline_stamp=replica.context.clock + 2_000))
    assert replica.service.wake_at() == replica.context.now + 2_000
    replica.wait(2_000)
    assert answer(replica).payload == OutcomeUnknown("r1")
    replica.commit()
    assert isinstance(answer(replica).payload, StockTaken), "it follows the ledger"
    assert isinstance(take(replica, "r1"), StockTaken)
    assert replica.machine.ledger.length == 1  # type: ignore[attr-defined]


def test_a_sell_back_or_an_item_change_writes_only_an_update_line_to_the_activity_log() -> None:
    replica = catalog()
    take(replica, "s1", side=SELL)
    replica.ask(ChangeItem("2", 1500, 3, "c1"))
    replica.commit()
    said = answer(replica)
    assert isinstance(said.payload, ItemChanged)
    assert (said.payload.view.price, said.payload.view.stock) == (1500, 8)
    assert replica.context.activity == ["update,1,na,1", "update,2,15,3"]
    replica.ask(ChangeItem("2", 1500, 3, "c1"))
    assert answer(replica).payload == said.payload


def test_a_malformed_request_is_rejected_before_it_is_proposed() -> None:
    replica = catalog()
    cases: list[tuple[object, str]] = [
        (take_stock("r1", quantity=0), "quantity"),
        (take_stock("r1", side="x"), "side"),
        (take_stock(""), "request_id"),
        (take_stock("r1", "a\nb"), "item"),
        (ChangeItem("1", None, None, "c"), "price"),
        (QueryItem("1", "sometimes"), "read"),
        (QueryTopic("a", ""), "read"),
        (StockTaken(take(catalog(), "r").sale), "payload"),
    ]
    for payload, field in cases:
        request(replica, payload)
        said = answer(replica)
        assert isinstance(said.payload, Malformed)
        assert said.payload.field == field
    assert not replica.context.proposed


def test_an_out_of_stock_purchase_gets_overloaded_while_the_only_rejection_table_is_full() -> None:
    """The idempotency key stays unused, and the response says when the oldest rejection expires.
    Retries, sales and item changes still work."""
    state = open_catalog()
    replica = Replica(state, CatalogService(state, refusal_bytes=2 * COST_BYTES), FakeContext())
    first = replica.context.clock
    for name in ("r1", "r2"):
        assert take(replica, name, "3") == TakeRefused("out_of_stock")
    status = replica.service.status()
    assert (status["sales"], status["refusals"], status["refusals_full_ratio"]) == (0, 2, 1.0)
    replica.wait(1_000)
    request(replica, take_stock("r3", "3"))
    assert not replica.context.proposed
    later = max(replica.context.clock, state.stamp) - max(first, START)
    assert answer(replica).payload == Overloaded(KEEP_MS - later)
    assert take(replica, "r2", "3") == TakeRefused("out_of_stock")
    assert isinstance(take(replica, "r4"), StockTaken)
    replica.ask(ChangeItem("3", None, 1, "c1"))
    replica.commit()
    assert isinstance(answer(replica).payload, ItemChanged)
    assert isinstance(take(replica, "r3", "3"), StockTaken)


def test_a_buy_only_store_rejects_a_sell_back_as_malformed() -> None:
    state = open_catalog()
    replica = Replica(state, CatalogService(state, sides=("buy",)), FakeContext())
    request(replica, take_stock("r1", side=SELL))
    said = answer(replica).payload
    assert isinstance(said, Malformed)
    assert said.field == "side"
    assert not replica.context.proposed


def test_a_read_beyond_the_limit_on_pending_requests_is_rejected_as_overloaded() -> None:
    """Further requests are rejected at once, until the pending requests time out."""
    replica = catalog()
    for number in range(OPEN_LIMIT):
        request = Request(number, QueryItem("1", "local"), 1_100.0)
        replica.service.request(replica.context, request)
    replica.ask(QueryItem("1", "local"))
    assert isinstance(answer(replica).payload, Overloaded)
    replica.wait(100)
    assert len(replica.context.take_said()) == OPEN_LIMIT
    replica.ask(QueryItem("1", "local"))
    assert not replica.context.said


# --- the ledger feed ---


def test_a_duplicated_deduction_message_is_not_proposed_again() -> None:
    """Otherwise the duplicate could sell after the customer was told of a definite failure. A retry
    under a new message number is decided separately."""
    replica = catalog()
    request = RequestTake(next(NUMBERS), take_stock("r1"))
    replica.receive(request, role="order", replica=1)
    replica.refuse(OVERLOADED)
    [told] = replica.context.take_pushes()
    assert told.message.outcome == Overloaded()
    replica.receive(request, role="order", replica=1)
    assert not replica.context.proposed
    replica.receive(RequestTake(next(NUMBERS), take_stock("r1")), role="order", replica=1)
    assert replica.context.proposed


def parts(replica: Replica) -> list[LedgerPart]:
    """The parts of the ledger that were sent since the last look; nothing else was."""
    sent = replica.context.take_pushes()
    assert all((each.role, each.index) == ("order", 0) for each in sent)
    return [each.message for each in sent]


def sell(replica: Replica, *names: str) -> None:
    """Takes of an order replica that commit together."""
    for name in names:
        replica.receive(RequestTake(next(NUMBERS), take_stock(name)), role="order", replica=1)
    replica.commit()


def test_a_subscribed_order_replica_gets_sales_committed_together_in_one_message() -> None:
    """Nothing is sent while there are no sales, or to a replica that has not subscribed."""
    replica = catalog()
    replica.receive(FollowLedger(0), role="order", replica=2)
    assert not replica.context.pushes
    sell(replica, "r1", "r2", "r3")
    assert [each.replica for each in replica.context.pushes] == [2]
    [part] = parts(replica)
    assert [sale.request_id for sale in part.sales] == ["r1", "r2", "r3"]
    assert (part.after, part.length, part.stamp) == (0, 3, replica.context.clock)
    replica.receive(FollowLedger(1), role="order", replica=2)
    assert [(part.after, len(part.sales)) for part in parts(replica)] == [(1, 2)]


def test_a_sale_is_streamed_to_order_replicas_only_after_its_cache_invalidation_completes() -> None:
    """Applying a sale is not enough: a lease holder may still serve an older cache entry."""
    replica = catalog(visible_index=2)
    replica.receive(FollowLedger(0), role="order")
    sell(replica, "r1", "r2")
    assert not replica.context.pushes
    for index in (3, 4):
        replica.context.visible_index = index
        replica.wait(1)
        [part] = parts(replica)
        assert (part.after, len(part.sales), part.length) == (index - 3, 1, index - 2)


def test_an_order_replicas_sales_subscription_ends_at_a_row_or_time_limit_unless_renewed() -> None:
    """A subscription from before the start of the ledger begins at sale 1."""
    state = open_catalog(json.dumps({"items": [_item(1_000)], "ledger_chain": "b"}))
    replica = Replica(state, CatalogService(state))
    sell(replica, *(f"r{number}" for number in range(FOLLOWED_SALES + 9)))
    replica.receive(FollowLedger(-1), role="order")
    sent = parts(replica)
    assert [(part.after, len(part.sales)) for part in sent] == [(0, 256), (256, 256)]
    replica.receive(FollowLedger(FOLLOWED_SALES), role="order")
    assert [len(part.sales) for part in parts(replica)] == [9]
    replica.wait(FOLLOWED_MS)
    sell(replica, "in time")
    assert len(parts(replica)) == 1
    replica.wait(1)
    sell(replica, "too late")
    assert not parts(replica)


def _item(stock: int) -> dict[str, object]:
    return {"item": "1", "title": "One", "topic": "a", "price": 1, "stock": stock}


def test_only_a_leader_streams_the_ledger_and_to_a_limited_number_of_replicas() -> None:
    """Subscriptions end when the leader steps down."""
    replica = catalog()
    for number in range(FOLLOWERS_LIMIT + 1):
        replica.receive(FollowLedger(0), role="order", replica=number)
    sell(replica, "r1")
    assert len(parts(replica)) == FOLLOWERS_LIMIT
    replica.context.leading = False
    replica.wait(1)
    replica.receive(FollowLedger(0), role="order")
    replica.context.leading = True
    sell(replica, "r2")
    assert not parts(replica)


# --- reads ---


def test_only_a_linearizable_read_delays_its_reply_until_caches_are_invalidated() -> None:
    """The response names the applied index at which the item was read."""
    replica = catalog(leading=False)
    for level, held in (("linearizable", True), ("local", False), ("primary", False)):
        replica.ask(QueryItem("2", level))
        assert replica.context.reads[0][1] == level
        replica.context.applied += 1
        replica.confirm()
        said = answer(replica)
        assert isinstance(said.payload, ItemFound)
        assert said.payload.view.commit_index == replica.context.applied
        assert said.index == (replica.context.applied if held else 0)
    assert replica.context.activity == ["query_by_item,2"] * 3


def test_a_topic_is_matched_exactly_and_an_empty_topic_lists_all_items() -> None:
    replica = catalog()
    found: dict[str, list[str]] = {}
    for topic in ("a", "b", "", "A", "a "):
        replica.ask(QueryTopic(topic, "linearizable"))
        replica.confirm()
        payload = answer(replica).payload
        assert isinstance(payload, ItemList)
        found[topic] = [view.item for view in payload.items]
    assert found == {"a": ["1", "2"], "b": ["3"], "": ["1", "2", "3"], "A": [], "a ": []}
    assert replica.context.activity[0] == "query_by_topic,a"


def test_a_read_that_no_majority_confirms_fails_and_writes_no_line_to_the_activity_log() -> None:
    """The failure comes from the core or from the request's deadline."""
    replica = catalog()
    for status, expected in (
        (
            UNAVAILABLE,
            Unavailable("this replica is not serving yet, or no majority confirmed the read"),
        ),
        (NOT_LEADER, NotLeader(0, 1)),
    ):
        replica.ask(QueryItem("2", "linearizable"))
        replica.confirm(status)
        assert answer(replica).payload == expected
    replica.ask(QueryItem("2", "linearizable"), within_ms=50)
    replica.wait(50)
    assert isinstance(answer(replica).payload, Unavailable)
    assert not replica.context.activity


def test_an_item_not_found_response_carries_the_log_index_of_the_read() -> None:
    """The index lets this response be ordered like any other."""
    replica = catalog()
    replica.ask(QueryItem("9", "linearizable"))
    replica.confirm()
    assert answer(replica).payload == ItemMissing("9", 2)


def test_a_purchase_outcome_is_looked_up_by_idempotency_key_with_a_linearizable_read() -> None:
    replica = catalog()
    sold = take(replica, "r1")
    take(replica, "r2", "3")
    for request_id, expected in (
        ("r1", sold),
        ("r2", TakeRefused("out_of_stock")),
        ("r3", NoOutcome("r3")),
    ):
        replica.ask(FindOutcome(request_id))
        assert replica.context.reads[0][1] == "linearizable"
        replica.confirm()
        assert answer(replica).payload == expected


def test_the_catalog_commits_the_order_clusters_registration_through_its_log() -> None:
    state = CatalogState()
    state.start(json.dumps({"items": [_item(1)], "ledger_chain": ""}))
    replica = Replica(state, CatalogService(state))
    replica.ask(RegisterOrders(ORDERS, 1, 0, ""))
    replica.commit()
    assert answer(replica).payload == OrdersRegistered(replica.context.clock)
    assert state.order_group == ORDERS


def test_a_follower_answers_a_digest_request_with_its_own_item_totals_without_waiting() -> None:
    replica = catalog(leading=False)
    replica.ask(CopyDigest())
    payload = answer(replica).payload
    assert isinstance(payload, DigestCopy)
    assert (payload.digest.applied, payload.digest.length) == (2, 0)
    (columns,) = payload.items.decoded()
    assert {name: each[1] for name, each in zip(payload.items.names, columns, strict=True)} == {
        "item": "2",
        "initial": 5,
        "restocked": 0,
        "sold_back": 0,
        "bought": 0,
        "stock": 5,
        "price": 2050,
    }


def test_an_expired_sales_stream_subscription_makes_room_for_another_order_replica() -> None:
    replica = catalog()
    for number in range(FOLLOWERS_LIMIT):
        replica.receive(FollowLedger(0), role="order", replica=number)
    replica.wait(FOLLOWED_MS + 1)
    replica.receive(FollowLedger(0), role="order", replica=99)
    sell(replica, "r1")
    assert [each.replica for each in replica.context.pushes] == [99]


def test_a_rolled_back_order_leader_may_repeat_its_attempt_numbers() -> None:
    """It can win its old epoch again. Duplicates and overtaken attempts are still dropped."""
    replica = catalog()

    def is_served(number: int, later_ms: int) -> bool:
        proposed = len(replica.context.proposed)
        attempt = take_stock(f"r{next(NUMBERS)}", deadline_stamp=START + later_ms)
        replica.receive(RequestTake(number, attempt), role="order", replica=1)
        served = len(replica.context.proposed) > proposed
        replica.commit()
        return served

    assert is_served(900, 0)
    assert not is_served(900, 0)
    assert not is_served(899, TAKE_LIFE_MS)
    assert is_served(1, TAKE_LIFE_MS + 1)
    assert not is_served(1, TAKE_LIFE_MS + 1)
    assert is_served(2, TAKE_LIFE_MS + 1)
