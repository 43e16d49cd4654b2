"""Automatic restocking: when the leader proposes it, and how it is applied."""

import math
from typing import Any

import pytest

from emporium.core.contracts.messages.audit_requests import CopyDigest
from emporium.core.contracts.messages.catalog_requests import (
    MOST_STOCK,
    ItemsRestocked,
    RequestTake,
    RestockItems,
)
from emporium.core.replication import wire
from emporium.core.replication.effects import UNKNOWN
from emporium.core.replication.wire import Unsupported
from emporium.roles.catalog.items.restocker import RestockPlan
from emporium.roles.catalog.service import CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.fakes.fake_context import FakeContext, Replica
from tests.support.in_memory.catalog_data import START, open_catalog, take, take_stock
from tests.unit.roles.catalog.test_catalog_state import check_books, check_roundtrip, lines, stock

INTERVAL_MS = 10_000.0
PLAN = RestockPlan(1, 100, INTERVAL_MS)


def restock(below: int = 1, level: int = 100) -> str:
    """The command."""
    return wire.encode(RestockItems(below, level, START))


def catalog(**context: Any) -> Replica:
    """A catalog that restocks. Item 3 has no piece, items 1 and 2 have some."""
    state = open_catalog()
    return Replica(state, CatalogService(state, restock=PLAN), FakeContext(**context))


def machine(replica: Replica) -> CatalogState:
    """Its state."""
    assert isinstance(replica.machine, CatalogState)
    return replica.machine


def test_only_items_below_the_threshold_are_restocked() -> None:
    """A restock also invalidates the item's cache entries and appears in the activity log."""
    state = open_catalog()
    outcome = state.apply(3, restock())
    assert outcome.fact == ItemsRestocked(1)
    assert outcome.keys == ("item:3", "topic:b", "lists")
    assert lines(outcome) == ("update,3,na,100",)
    assert [stock(state, item) for item in "123"] == [3, 5, 100]
    check_books(state)
    check_roundtrip(state)


def test_an_item_at_the_threshold_is_not_restocked() -> None:
    state = open_catalog()
    assert state.apply(3, restock(3, 4)).fact == ItemsRestocked(1)
    assert [stock(state, item) for item in "123"] == [3, 5, 4]
    assert state.apply(4, restock(4, 4)).fact == ItemsRestocked(1)
    assert [stock(state, item) for item in "123"] == [4, 5, 4]


def test_a_restock_uses_the_stock_at_apply_time_rather_than_at_proposal_time() -> None:
    """The command holds only the rule, because a purchase or another restock may come first."""
    state = open_catalog()
    state.apply(3, restock())
    assert state.apply(4, restock()).fact == ItemsRestocked(0)
    state.apply(5, take("r1", "1", 3))
    outcome = state.apply(6, restock())
    assert outcome.fact == ItemsRestocked(1)
    assert stock(state, "1") == 100
    check_books(state)


@pytest.mark.parametrize(("below", "level"), [(0, 5), (6, 5), (-1, 5), (1, MOST_STOCK + 1)])
def test_applying_a_restock_with_an_invalid_threshold_or_target_raises_and_changes_nothing(
    below: int, level: int
) -> None:
    """Only a release with other limits can have logged it."""
    state = open_catalog()
    before = state.digest()
    with pytest.raises(Unsupported):
        state.apply(3, restock(below, level))
    assert state.digest() == before


def test_the_leader_proposes_a_restock_after_an_interval_only_if_an_item_is_low_on_stock() -> None:
    replica = catalog()
    replica.wait(1)
    replica.wait(INTERVAL_MS - 1)
    assert not replica.context.proposed
    replica.wait(1)
    assert len(replica.context.proposed) == 1
    replica.commit()
    assert stock(machine(replica), "3") == 100
    assert replica.context.events == ["items_restocked 1"]
    for _ in range(3):
        replica.wait(INTERVAL_MS)
        assert not replica.context.proposed
    replica.receive(RequestTake(1, take_stock("r1", "2", 5)), role="order", replica=1)
    replica.commit()
    replica.wait(INTERVAL_MS)
    replica.commit()
    assert stock(machine(replica), "2") == 100


def test_a_restock_with_an_unknown_outcome_is_proposed_again_after_one_interval() -> None:
    replica = catalog()
    replica.wait(1)
    replica.wait(INTERVAL_MS)
    replica.refuse(UNKNOWN)
    assert not replica.context.events
    replica.wait(INTERVAL_MS)
    replica.commit()
    assert stock(machine(replica), "3") == 100


def test_a_follower_never_restocks_and_a_new_leader_waits_one_interval() -> None:
    """Otherwise a series of elections would restock more often than the setting says."""
    replica = catalog(leading=False, leader=1)
    replica.wait(3 * INTERVAL_MS)
    assert not replica.context.proposed
    assert replica.service.wake_at() == math.inf
    replica.context.leading = True
    replica.wait(1)
    assert replica.service.wake_at() == replica.context.now + INTERVAL_MS
    replica.wait(INTERVAL_MS - 1)
    assert not replica.context.proposed
    replica.wait(1)
    assert replica.context.proposed


def test_the_reply_to_a_state_digest_request_includes_the_restock_threshold_and_target() -> None:
    """The checkers need the rule, because an automatic restock is in no client's history."""
    replica = catalog()
    replica.ask(CopyDigest())
    payload = replica.context.take_said()[0].payload.digest
    assert (payload.restock_below, payload.restock_level) == (1, 100)
