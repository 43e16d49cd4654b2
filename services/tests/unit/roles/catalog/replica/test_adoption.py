"""A follower that adopts the leader's rows reaches the state of one that decides the commands."""

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages.batches import Batch
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.replication import messages as m
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.log.adoption import MAX_KEPT, Adoptable
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.in_memory.wired_shop import ITEMS, WiredShop, cancel, cart, confirm, edit, key


def started():
    state = CatalogState()
    state.start(data_set(ITEMS, level=levels.NEWEST))
    return state


def follow(store):
    """A follower that adopts whatever it may, and the number of entries that it has adopted."""
    leader, follower, adopted = started(), started(), 0
    for index, command in enumerate(store.catalog.log, 3):
        before, outcome = leader.rows.length, leader.apply(index, command)
        texts = leader.rows.after(before, leader.rows.length, 256)
        if outcome.only_rows and (own := follower.adopt(index, leader.stamp, texts)):
            adopted += 1
            assert own.activity == outcome.activity
        else:
            follower.apply(index, command)
        assert (follower.digest(), follower.head()) == (leader.digest(), leader.head())
    assert list(follower.rows.texts()) == list(store.state.rows.texts())
    return follower, adopted


def test_orders_confirmations_and_cancellations_are_adopted():
    """The customer's total stays right, so the follower accepts the last order too."""
    store = WiredShop()
    store.operate(edit("a", limit_per_customer=2))
    store.ask(cart(("a", 1), customer="ada"))
    sale = Purchase("b", 2, "sell", key(), forwarded=False)
    for writes in (
        (cart(("a", 1), ("b", 1), customer="ada", hold_seconds=60), sale, sale),
        (confirm(2), cancel(1), cart(("b", 1), hold_seconds=60)),
    ):
        store.wait(1)
        store.ask(Batch(writes))
    assert store.ask(cart(("a", 1), customer="ada")).order.number == 5
    assert follow(store)[1] == 2


def test_an_entry_with_a_rejection_is_decided_again():
    store = WiredShop()
    store.ask(Batch((cart(("a", 1)), rejected := cart(("b", 2)))))
    follower, adopted = follow(store)
    assert (adopted, follower.known(rejected).reason) == (0, "out_of_stock")


@pytest.mark.parametrize(
    "damage", [lambda rows: rows[1:], lambda rows: [rows[0], rows[1].replace(",100,", ",1,")]]
)
def test_rows_that_do_not_continue_the_ledger_change_nothing(damage):
    store, follower = WiredShop(), started()
    store.ask(Batch((cart(("a", 1)), cart(("a", 1)))))
    before = follower.digest()
    rows = list(store.state.rows.texts())[follower.rows.length :]
    assert follower.adopt(9, store.state.stamp, damage(rows)) is None
    assert follower.digest() == before


def test_rows_are_kept_only_for_their_own_entry_and_in_bounded_number():
    kept = Adoptable()
    for index in range(MAX_KEPT + 1):
        kept.keep(m.EntryRows(index, "hash", 0, ("row",)))
    assert [each.index for each in kept.between(-1, 2)] == [1, 2]
    entry = m.Entry(index=1, epoch=1, kind=m.COMMAND, command="", chain="hash")
    assert kept.take(entry).rows == ("row",)
    assert kept.take(replace(entry, index=2, chain="of another history")) is None
