"""The catalog commits waiting orders as one log entry, with an outcome for each order."""

import json
import math
from typing import Any

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.cache_requests import LISTS, item_key, topic_key
from emporium.core.contracts.messages.catalog_requests import (
    RequestTake,
    StockTaken,
    Take,
    TakeDecided,
    TakeRefused,
    TakeStock,
)
from emporium.core.contracts.messages.failures import (
    Malformed,
    NotLeader,
    OutcomeUnknown,
    Overloaded,
)
from emporium.core.contracts.rules.extended import batch_of, editing
from emporium.core.replication import effects as fx
from emporium.core.replication import wire
from emporium.core.replication.feature_levels import levels
from emporium.roles.catalog.orders.order_batcher import MAX_BATCH_LINES
from emporium.roles.catalog.service import OPEN_LIMIT, CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.fakes.fake_context import Replica
from tests.support.in_memory.catalog_data import DATA, FAR, ORDERS, START, open_catalog, take_stock


def cart(key: str, *items: str, hold_seconds: int = 0) -> shop.PlaceOrder:
    """A cart with one unit of each item."""
    return shop.PlaceOrder(key, tuple(shop.CartLine(item, 1) for item in items), "", hold_seconds)


def catalog_state(level: int = shop.BATCH_LEVEL) -> CatalogState:
    """Items 1, 2 and 3, with 3, 5 and 0 units in stock."""
    return open_catalog(json.dumps({"level": level, **json.loads(DATA), "ledger_chain": "base"}))


class Leader(Replica):
    """A catalog leader that receives orders from one order replica."""

    def __init__(self, level: int = shop.BATCH_LEVEL) -> None:
        self.state = catalog_state(level)
        super().__init__(self.state, CatalogService(self.state))
        self._number = 0

    def submit(self, *orders: TakeStock | shop.PlaceOrder | shop.SettleOrder) -> None:
        """Deliver the orders in one step. They are numbered consecutively from 1."""
        messages = [
            RequestTake(number, order)
            if isinstance(order, TakeStock)
            else shop.SubmitOrder(number, order, ORDERS, 1, FAR)
            for number, order in enumerate(orders, self._number + 1)
        ]
        self._number += len(orders)
        self.receive(*messages, role="order", replica=1)

    def proposals(self) -> list[Any]:
        """The uncommitted commands."""
        return [wire.decode(command) for _, command in self.context.proposed]

    def outcomes(self) -> dict[int, Any]:
        """The responses by number. A successful take has none: it appears in the ledger."""
        messages = [sent.message for sent in self.context.pushes]
        return {each.number: each.outcome for each in messages if isinstance(each, TakeDecided)}


MIXED = (
    take_stock("a", "1", 2),
    take_stock("sold-out", "3"),
    cart("cart", "1", "2"),
    take_stock("a", "1", 2),
    cart("too-late", "2", "1"),
    cart("cart", "1", "2"),
    cart("hold", "2", hold_seconds=60),
)


def test_an_idle_leader_proposes_a_single_order_without_waiting() -> None:
    leader = Leader()
    leader.submit(take_stock("a"))
    assert leader.proposals() == [Take(take_stock("a"), START)]


def test_orders_that_arrive_during_a_commit_share_one_log_entry_and_get_separate_outcomes() -> None:
    """Sales, rejections, carts and duplicate keys that arrive during a commit share an entry."""
    leader = Leader()
    leader.submit(take_stock("first", "2"))
    for order in MIXED:
        leader.submit(order)
    assert len(leader.proposals()) == 1
    leader.commit()
    assert len(leader.log) == 2
    outcomes = leader.outcomes()
    assert sorted(outcomes) == [3, 4, 5, 6, 7, 8]
    assert outcomes[3] == TakeRefused("out_of_stock")
    assert (outcomes[4].order.number, outcomes[4].repeated) == (3, False)
    assert outcomes[6] == shop.Rejection("out_of_stock", 1, 0)
    assert (outcomes[7].order.number, outcomes[7].repeated) == (3, True)
    assert outcomes[8].order.state == "held"
    assert isinstance(leader.state.outcome("a"), StockTaken)
    assert [item.stock for item in leader.state.inventory.all()] == [0, 2, 0]
    assert {sent.index for sent in leader.context.pushes} == {leader.context.applied}


def test_a_batch_gives_the_same_state_as_single_entries() -> None:
    """The ledger, its hashes, the stock, the outcomes and the digest do not depend on batching."""
    batched, single = Leader(), Leader()
    batched.submit(*MIXED)
    [batch] = batched.proposals()
    batched.commit()
    facts = [single.state.apply(3, wire.encode(each)).fact for each in batch.commands]
    assert catalog_state().apply(3, batched.log[0]).fact == tuple(facts)
    assert list(batched.state.rows.texts()) == list(single.state.rows.texts())
    assert batched.state.ledger.orders == 3
    assert batched.state.head() == single.state.head()
    assert batched.state.digest() == single.state.digest()


def test_orders_are_not_batched_until_the_cluster_is_upgraded_to_feature_level_4() -> None:
    """Each order has its own entry while older replicas may be in the group."""
    leader = Leader(level=3)
    leader.submit(take_stock("a"), cart("b", "2"))
    assert [type(each) for each in leader.proposals()] == [Take, shop.OrderCommand]


def test_applying_a_batch_before_the_upgrade_to_level_4_raises_and_changes_nothing() -> None:
    state = catalog_state(level=3)
    before = state.digest()
    with pytest.raises(wire.Unsupported, match="OrderBatch"):
        state.apply(3, wire.encode(shop.OrderBatch((Take(take_stock("a"), START),))))
    assert state.digest() == before


def test_the_number_of_order_lines_per_log_entry_is_bounded() -> None:
    """Full batches are proposed at once, and the remainder waits for their commit."""
    leader, per_entry = Leader(), MAX_BATCH_LINES // 2
    leader.submit(*[cart(f"key-{n}", "1", "2") for n in range(2 * per_entry + 3)])
    assert [len(each.commands) for each in leader.proposals()] == [per_entry, per_entry]
    leader.commit()
    assert len(leader.log) == 3
    assert len(leader.outcomes()) == 2 * per_entry + 3


def test_an_order_beyond_the_limit_on_pending_orders_is_rejected_as_overloaded() -> None:
    """An order beyond the limit is rejected as overloaded until the others are committed."""
    leader = Leader()
    leader.submit(*[take_stock("same") for _ in range(OPEN_LIMIT + 1)])
    assert leader.outcomes() == {OPEN_LIMIT + 1: Overloaded()}
    leader.refuse()
    leader.submit(take_stock("later"))
    assert len(leader.proposals()) == 1


def test_a_deposed_leader_rejects_queued_orders_and_reports_proposed_ones_as_unknown() -> None:
    """Waiting orders get NotLeader, proposed orders are unknown, and a new epoch starts clean."""
    leader = Leader()
    leader.submit(take_stock("a"), cart("b", "2"))
    leader.submit(take_stock("c"), cart("d", "2"))
    leader.context.leading, leader.context.leader = False, 2
    leader.wait(0)
    assert leader.outcomes() == {3: NotLeader(2, 1), 4: NotLeader(2, 1)}
    leader.refuse(fx.UNKNOWN)
    assert [leader.outcomes()[n] for n in (1, 2)] == [OutcomeUnknown("a"), OutcomeUnknown("b")]
    leader.context.leading = True
    leader.submit(take_stock("e"))
    assert leader.proposals() == [Take(take_stock("e"), START)]


def test_an_order_that_times_out_in_the_queue_has_an_unknown_outcome() -> None:
    """A timeout is never definite, because the order may still be committed."""
    leader = Leader()
    leader.submit(take_stock("a"))
    leader.submit(take_stock("b"))
    leader.wait(600_000)
    assert leader.outcomes() == {1: OutcomeUnknown("a"), 2: OutcomeUnknown("b")}


@pytest.mark.parametrize("level", [3, shop.BATCH_LEVEL])
def test_each_order_times_out_at_its_own_deadline_and_gets_one_reply(level: int) -> None:
    """The leader wakes up for the next deadline, and for none after the commit."""
    leader = Leader(level)
    leader.submit(*[take_stock(f"k{ms}", "3", deadline_stamp=START + ms) for ms in (5_000, 2_000)])
    assert leader.service.wake_at() == leader.context.now + 2_000
    leader.wait(2_000)
    assert leader.service.wake_at() == leader.context.now + 3_000
    leader.commit()
    assert leader.outcomes() == {1: TakeRefused("out_of_stock"), 2: OutcomeUnknown("k2000")}
    assert leader.service.wake_at() == math.inf


@pytest.mark.parametrize(
    "invalid", [take_stock("bad", quantity=0), take_stock("bad", order_epoch=2**63)]
)
def test_an_invalid_order_is_rejected_as_malformed_and_the_orders_sent_with_it_succeed(
    invalid: TakeStock,
) -> None:
    """Only the invalid order is malformed, whether the request or the command check finds it."""
    leader = Leader()
    leader.submit(take_stock("a"), invalid, take_stock("b"))
    leader.commit()
    assert {n: type(each) for n, each in leader.outcomes().items()} == {2: Malformed}
    assert leader.state.ledger.orders == 2


def test_a_batch_above_the_entry_size_limit_is_split() -> None:
    """Orders that fit into entries of their own are not rejected as too large."""
    leader = Leader()
    leader.submit(take_stock("a"), take_stock("b"))
    leader.refuse(fx.TOO_LARGE)
    leader.commit()
    assert (leader.outcomes(), leader.state.ledger.orders) == ({}, 2)


def test_a_batch_entry_with_one_invalid_command_raises_and_none_of_its_commands_applies() -> None:
    """All commands are checked before the first is applied."""
    state, valid = catalog_state(), take_stock("a")
    before = state.digest()
    batch = shop.OrderBatch((Take(valid, START), Take(replace(valid, quantity=0), START)))
    with pytest.raises(wire.Unsupported, match="quantity"):
        state.apply(3, wire.encode(batch))
    assert state.digest() == before


def test_the_limit_on_writes_in_flight_counts_orders_rather_than_entries() -> None:
    """The orders would fit into one entry. Its commit makes space for further orders."""
    leader = Leader()
    leader.service = CatalogService(leader.state, max_batched=2)
    leader.submit(*(take_stock(key, "2") for key in "abc"))
    assert leader.outcomes() == {3: Overloaded()}
    leader.commit()
    leader.submit(take_stock("c", "2"))
    assert len(leader.proposals()) == 1


def test_a_batch_lists_an_items_cache_key_once_per_sale_and_the_item_list_key_only_once() -> None:
    """The course designs' cache log has a line per sale."""
    leader = Leader()
    leader.submit(*(take_stock(key, "1") for key in "abc"))
    ((_, command),) = leader.context.proposed
    keys = leader.state.apply(9, command).keys
    assert (keys.count(item_key("1")), keys.count(LISTS)) == (3, 1)


def leader_with_hold(lasts_ms: int = 1) -> tuple[Leader, shop.SubmitOrder]:
    """A hold of item 1, which uses item 2, and a confirmation that it outlasts by `lasts_ms`."""
    leader = Leader(levels.NEWEST)
    leader.ask(using("2"))
    leader.commit()
    leader.submit(cart("hold", "1", hold_seconds=60))
    leader.commit()
    confirm = shop.SettleOrder("hold", 1, "confirmed")
    return leader, shop.SubmitOrder(9, confirm, ORDERS, 1, START + 60_000 - lasts_ms)


def using(item: str) -> shop.EditItems:
    """Make item 1 use only this item."""
    edit = editing(shop.ItemEdit("1"), {"uses": ((item, 1),)})
    return batch_of(shop.EditItems(f"uses-{item}", (edit,)))


@pytest.mark.parametrize("used", ["2", "3"])
def test_confirming_a_hold_invalidates_the_cache_keys_of_its_items_before_commit(
    used: str,
) -> None:
    """Each item of the hold is named once, even if it is no longer used."""
    leader, confirmation = leader_with_hold()
    leader.ask(using(used))
    leader.commit()
    leader.receive(confirmation, role="order", replica=1)
    ((_, command),), early = leader.context.proposed, leader.context.early_keys[-1]
    assert set(early) >= set(leader.state.apply(9, command).keys) > set()
    items = sorted(key for key in early if key.startswith(item_key("")))
    assert items == [item_key("1"), item_key("2")]


@pytest.mark.parametrize(("lasts_ms", "state"), [(0, "confirmed"), (1, "cancelled")])
def test_cancelling_a_hold_or_confirming_it_at_expiry_invalidates_no_cache_key_before_commit(
    lasts_ms: int, state: str
) -> None:
    """A release may correct the stock of items that are not part of the hold."""
    leader, attempt = leader_with_hold(lasts_ms)
    attempt = replace(attempt, request=replace(attempt.request, state=state))
    leader.receive(attempt, role="order", replica=1)
    assert leader.context.early_keys[-1] == ()


def test_only_a_lone_order_that_will_succeed_invalidates_cache_keys_before_commit() -> None:
    """A retry and a rejection leave the cache as it is."""
    leader = Leader()
    for orders in (["a"], ["a"], ["b", "c"], ["sold-out"]):
        leader.submit(*map(take_stock, orders))
        leader.commit()
    assert leader.context.early_keys == [(item_key("1"), topic_key("a"), LISTS), (), (), ()]
