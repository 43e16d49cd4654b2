"""A sold-out store keeps giving the true reason when its table of rejections is full."""

import pytest

from emporium.core.contracts.messages.failures import Overloaded
from emporium.core.contracts.messages.order_requests import FindPurchase, Purchase
from emporium.roles.catalog.idempotency import overflow
from emporium.roles.catalog.idempotency.refusals import COST_BYTES
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.in_memory.wired_shop import WiredShop, cart, edit, key

KEPT = 3
BRIEF_MS = overflow.BRIEF_MS


@pytest.fixture
def store():
    """Its table has room for `KEPT` rejections."""
    return WiredShop(refusal_bytes=KEPT * COST_BYTES)


def reject(store, count):
    """Carts that are all in flight together, and all out of stock."""
    carts = [cart(("b", 2)) for _ in range(count)]
    assert {each.reason for each in store.race(*carts)} == {"out_of_stock"}
    return carts


def test_a_rejected_order_gets_its_specific_reason_even_if_the_main_rejection_table_is_full(store):
    """This also holds for plain purchases and for lookups by idempotency key."""
    *_, last = reject(store, 20)
    assert len(store.state.refusals) == KEPT
    assert store.ask(cart(("a", 1, 7))).reason == "price_changed"
    assert store.ask(Purchase("none", 1, "buy", key(), forwarded=False)).reason == "unknown_item"
    assert store.ask(FindPurchase(last.request_id)).reason == "out_of_stock"


def test_retries_keep_their_outcome_despite_many_rejections_and_a_restock(store):
    bought = cart(("a", 1))
    number, rejected = store.ask(bought).order.number, reject(store, 200)
    store.wait(BRIEF_MS - 1_000)
    reject(store, 200)
    store.operate(edit("b", restock=1_000))
    assert {each.reason for each in store.race(*rejected)} == {"out_of_stock"}
    assert store.ask(bought).order.number == number


def test_only_rejections_that_did_not_fit_into_the_main_table_are_forgotten_early(store):
    """Their number therefore depends only on the rate of rejections."""
    rejected = reject(store, 50)
    for _ in range(3):
        store.wait(BRIEF_MS)
        reject(store, 50)
        assert store.catalog.service.status()["refusals"] == KEPT + 50
    store.operate(edit("b", restock=1_000))
    assert store.ask(rejected[KEPT - 1]).reason == "out_of_stock"
    assert store.ask(rejected[KEPT]).order.number == 1


def test_an_out_of_stock_order_gets_overloaded_if_the_main_and_overflow_tables_are_full(
    monkeypatch,
):
    """Their idempotency keys stay unused. Orders still succeed, and the store recovers by
    itself."""
    monkeypatch.setattr(overflow, "MAX_BRIEF", 5)
    store = WiredShop(refusal_bytes=KEPT * COST_BYTES)
    reject(store, KEPT + 5)
    late = cart(("b", 2))
    assert store.ask(late) == Overloaded()
    assert store.ask(cart(("a", 1))).order.number == 1
    store.wait(BRIEF_MS)
    assert store.ask(late).reason == "out_of_stock"


def test_a_snapshot_restores_the_main_and_the_overflow_rejection_table(store):
    *_, last = reject(store, 600)
    store.wait(BRIEF_MS)
    reject(store, 1)
    copy = CatalogState()
    copy.rows.table = type("Table", (), {"text": staticmethod(store.state.rows.text)})
    copy.resume(store.state.head())
    assert (copy.digest(), copy.head()) == (store.state.digest(), store.state.head())
    assert copy.overflow.table_of(last.request_id) is copy.overflow.brief
