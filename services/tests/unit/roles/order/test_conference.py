"""Shared stock, replacements, conditional cancellations and sale windows, through both groups.

An item's `uses` names the items whose stock it also consumes, as a ticket uses a seat in a hall.
"""

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages import shop_requests as requests
from emporium.core.contracts.messages.cache_requests import item_key
from emporium.core.contracts.messages.events import ItemState, OrderChange
from emporium.core.contracts.messages.failures import Overloaded
from emporium.core.contracts.messages.order_requests import Purchase, PurchaseConflict
from emporium.core.contracts.rules import shop_limits
from emporium.core.contracts.rules.extended import (
    batch_of,
    editing,
    order_attributes,
    with_item_values,
    with_order_values,
)
from emporium.core.contracts.rules.used_items import used_lines
from emporium.core.ledger import event_feed
from emporium.core.ledger.json_text import BadState
from emporium.core.replication import wire
from emporium.core.replication.feature_levels import levels
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.sequencer import SaleSequencer
from tests.support.in_memory.restarts import restarted
from tests.support.in_memory.sequencing import offer
from tests.support.in_memory.wired_shop import WiredShop, cancel, cart, confirm, edit, key

HALL = (("hall", 1),)


def create(shop, **items):
    """Creates items from their stock and attributes, at a price of 100."""
    states = (
        with_item_values(ItemState(name, name, "", 100, stock), values)
        for name, (stock, values) in items.items()
    )
    return shop.operate(batch_of(requests.CreateItems(key(), tuple(states))))


def change(shop, **items):
    """Sets attributes of items."""
    edits = (editing(requests.ItemEdit(name), values) for name, values in items.items())
    return shop.operate(batch_of(requests.EditItems(key(), tuple(edits))))


def replacing(number, *lines, named="", **options):
    """A cart that replaces order `number`."""
    values = {"replaces": number, "replaces_request_id": named}
    return with_order_values(cart(*lines, **options), values)


def cancel_if(number, state):
    """A conditional cancellation."""
    return requests.ConditionalSettle(key(), number, "cancelled", if_state=state)


def lines(result):
    """The lines of an order."""
    return [(each.item, each.quantity, each.price) for each in result.order.lines]


def successors(shop):
    """The `replaced_by` of each order."""
    orders = shop.ask(requests.ListOrders(0, 0, "linearizable")).orders
    return [order_attributes(each).replaced_by for each in orders]


def restart(shop):
    """A catalog that has loaded the shop's snapshot, and so has empty caches."""
    again = restarted(shop.state)
    assert again.digest() == shop.state.digest()
    return again


@pytest.fixture
def shop():
    """Three seats. `hall` itself is not on sale."""
    made = WiredShop()
    tickets = dict.fromkeys(("early", "student"), (9, {"uses": HALL}))
    create(made, **tickets, pair=(9, {"uses": (("hall", 2),)}), hall=(3, {"on_sale": False}))
    yield made
    made.states()
    assert made.order_state.totals_digest == made.state.totals_digest


def test_ticket_types_share_the_seats_of_their_hall(shop):
    """The response has only the ordered lines, and the feed also has the hall."""
    first, second, third = shop.race(cart(("pair", 1)), cart(("early", 1)), cart(("student", 1)))
    assert (lines(first), lines(second)) == ([("pair", 1, 100)], [("early", 1, 100)])
    assert (third.reason, third.line, third.value, third.item) == ("out_of_stock", 0, 0, "hall")
    assert [shop.units(each)[0] for each in ("hall", "pair", "early", "student")] == [0, 8, 8, 9]
    placed = next(each for each in shop.feed() if isinstance(each, OrderChange))
    assert [(each.item, each.quantity, each.price) for each in used_lines(placed)] == [
        ("hall", 2, 0)
    ]


def test_a_cart_is_rejected_if_its_lines_together_exceed_the_hall(shop):
    """Each line alone would fit."""
    assert shop.ask(cart(("early", 2), ("student", 2))).value == 3
    assert shop.units("hall") == (3, 0)


def test_a_cart_can_order_a_hall_seat_directly_and_also_a_ticket_that_shares_the_hall(shop):
    """The item's own line shows only the directly ordered units."""
    shop.operate(edit("hall", on_sale=True))
    assert shop.ask(cart(("hall", 2), ("pair", 1))).reason == "out_of_stock"
    assert lines(shop.ask(cart(("hall", 1), ("pair", 1)))) == [("hall", 1, 100), ("pair", 1, 100)]
    assert shop.units("hall") == (0, 0)
    assert lines(shop.ask(replacing(1, ("hall", 1)))) == [("hall", 1, 100)]
    assert shop.units("hall") == (2, 0)


@pytest.mark.parametrize("end", ["cancel", "expire"])
def test_a_cancelled_or_expired_hold_returns_units_to_the_shared_capacity_it_took_them_from(
    shop, end
):
    """The order's event records the used units."""
    shop.ask(cart(("pair", 1), customer="ann", hold_seconds=5))
    assert shop.units("hall") == (1, 2)
    change(shop, pair={"uses": (("a", 1),)})
    shop.ask(cancel(1)) if end == "cancel" else shop.wait(6_000)
    assert [shop.units(each) for each in ("hall", "pair", "a")] == [(3, 0), (9, 0), (5, 0)]


def test_a_customer_limit_on_the_hall_covers_all_ticket_types(shop):
    shop.operate(edit("hall", limit_per_customer=2))
    assert shop.ask(cart(("early", 1))).reason == "customer_required"
    shop.ask(cart(("early", 1), customer="ann"))
    rejected = shop.ask(cart(("pair", 1), customer="ann"))
    assert (rejected.reason, rejected.value, rejected.item) == ("customer_limit", 2, "hall")
    assert lines(shop.ask(cart(("student", 1), customer="ann")))


def test_single_item_buy_and_sell_orders_change_the_stock_of_the_shared_capacity(shop):
    assert shop.ask(Purchase("pair", 1, "buy", key(), forwarded=False)).sale.quantity == 1
    refused = Purchase("pair", 1, "buy", key(), forwarded=False)
    for _ in range(2):
        assert shop.ask(refused).rejection.item == "hall"
    shop.ask(Purchase("pair", 1, "sell", key(), forwarded=False))
    assert shop.units("hall") == (3, 0)


def test_a_retry_is_rejected_for_the_same_shared_capacity_item_after_an_edit_and_a_restart(shop):
    request = cart(("student", 1), ("a", 1), ("pair", 2))
    first = shop.ask(request)
    change(shop, student={"uses": ()}, pair={"uses": ()})
    assert first.item == "hall"
    assert shop.ask(request) == restart(shop).known(request) == first


def test_shared_capacity_items_count_toward_the_line_limit_of_a_cart(shop):
    """The limit bounds the size of a ledger row."""
    names = [f"t{n}" for n in range(1_001)]
    create(shop, seat=(5_000, {}), **dict.fromkeys(names, (1, {"uses": (("seat", 1),)})))
    assert shop.ask(cart(*[(each, 1) for each in names])).reason == "line_limit"
    assert len(lines(shop.ask(cart(*[(each, 1) for each in names[1:]])))) == 1_000


def test_a_burst_of_carts_that_need_many_shared_capacity_items_is_partly_rejected_as_overload(shop):
    """The order group sees these carts as small orders, so it cannot bound their used lines."""
    parts = [f"p{n}" for n in range(8)]
    bundles = [f"b{n}" for n in range(16)]
    create(shop, **dict.fromkeys(parts, (10**6, {})))
    create(shop, **dict.fromkeys(bundles, (99, {"uses": tuple((each, 1) for each in parts)})))
    replies = shop.race(*[cart(*[(each, 1) for each in bundles]) for _ in range(50)])
    sold = sum(isinstance(each, requests.OrderResult) for each in replies)
    assert 0 < sold == 50 - sum(isinstance(each, Overloaded) for each in replies) < 50
    assert shop.units("p0")[0] == 10**6 - 16 * sold


@pytest.mark.parametrize(
    ("edits", "field"),
    [
        ({"a": {"uses": (("a", 1),)}}, "uses"),
        ({"a": {"uses": (("b", 1),)}, "b": {"uses": (("a", 1),)}}, "uses"),
        ({"a": {"uses": (("nothing", 1),)}}, "uses"),
        ({"a": {"uses": (("pair", 1),)}}, "uses"),
        ({"hall": {"uses": (("a", 1),)}}, "uses"),
        ({"a": {"sale_starts_at": 5, "sale_ends_at": 5}}, "sale_ends_at"),
    ],
)
def test_a_whole_item_batch_is_rejected_for_an_invalid_shared_capacity_or_an_empty_sale_window(
    shop, edits, field
):
    """`uses` is invalid if it has a cycle, names a missing item or is nested."""
    before = shop.state.inventory.digest
    rejected = change(shop, student={"uses": ()}, **edits)
    assert (rejected.reason, rejected.line, rejected.field) == ("invalid_item", 1, field)
    assert shop.state.inventory.digest == before
    restart(shop)


def test_a_hall_can_draw_on_another_item_if_the_same_batch_detaches_all_its_ticket_types(shop):
    """The ban on nested `uses` applies to the result of the whole batch."""
    free = {name: {"uses": ()} for name in ("early", "student", "pair")}
    assert change(shop, hall={"uses": (("a", 1),)}, **free).items


def test_the_catalog_rejects_initial_data_that_names_a_missing_shared_capacity_item():
    """An order would otherwise stop every replica."""
    item = with_item_values(ItemState("a", "a", "", 1, 1), {"uses": HALL})
    with pytest.raises(BadState, match="hall"):
        CatalogState().start(data_set([item], level=levels.NEWEST))


# --- replacements ---


def test_a_partial_refund_keeps_its_price_and_seats_despite_concurrent_buyers(shop):
    """Price, sale status, limit and `uses` have all changed since the order."""
    shop.ask(cart(("early", 3), customer="ann"))
    shop.operate(edit("early", price=500, on_sale=False))
    shop.operate(edit("hall", limit_per_customer=1))
    change(shop, early={"uses": (("b", 9),)})
    request = replacing(1, ("early", 2))
    new, *others = shop.race(request, *[cart(("student", 1), customer=name) for name in "xy"])
    assert (lines(new), new.order.customer) == ([("early", 2, 100)], "ann")
    assert [type(each) is requests.OrderResult for each in others] == [True, False]
    assert (shop.states(), successors(shop)) == (["cancelled", *["confirmed"] * 2], [2, 0, 0])
    assert shop.ask(request) == replace(new, repeated=True)
    events = [each for each in shop.feed() if isinstance(each, OrderChange)][1:3]
    assert [(each.number, each.state, *links(each)) for each in events] == [
        (1, "cancelled", 0, 2),
        (2, "confirmed", 1, 0),
    ]


def links(order):
    """The `replaces` and `replaced_by` of an order, which never keeps the other order's key."""
    values = order_attributes(order)
    assert not values.replaces_request_id
    return values.replaces, values.replaced_by


@pytest.mark.parametrize(
    ("request_of", "reason"),
    [
        (lambda: replacing(1, ("early", 2), ("pair", 1)), "out_of_stock"),
        (lambda: replacing(1, ("early", 3)), "price_changed"),
        (lambda: replacing(1, ("early", 1, 500)), "price_changed"),
        (lambda: replacing(1, ("early", 1), hold_seconds=9), "order_state"),
        (lambda: replacing(1, ("early", 1), named="another-key"), "unknown_order"),
        (lambda: replacing(2, ("early", 1)), "unknown_order"),
    ],
)
def test_a_rejected_replacement_writes_no_ledger_row_and_leaves_the_halls_stock_unchanged(
    shop, request_of, reason
):
    """A retry gets the same rejection."""
    shop.ask(cart(("early", 2)))
    shop.operate(edit("early", price=500))
    rows, request = shop.state.ledger.length, request_of()
    assert (first := shop.ask(request)).reason == reason
    assert shop.ask(request) == first
    assert (shop.state.ledger.length, shop.units("hall")) == (rows, (1, 0))


def test_a_retried_replacement_that_lists_an_item_twice_gets_the_same_price_rejection(shop):
    """Only the second line expects the old price, but the first already increases the item."""
    shop.ask(cart(("early", 1)))
    shop.operate(edit("early", price=500))
    request = replacing(1, ("early", 1), ("early", 1, 100))
    assert (first := shop.ask(request)).reason == "price_changed"
    assert shop.ask(request) == first


def test_reusing_an_idempotency_key_to_replace_another_order_is_a_conflict(shop):
    placed = [shop.ask(cart(("early", 1))).order for _ in range(2)]
    request = replacing(1, ("early", 1), named=placed[0].request_id)
    assert links(shop.ask(request).order) == (1, 0)
    other = replace(replacing(2, ("early", 1)), request_id=request.request_id)
    assert shop.ask(other) == PurchaseConflict()


@pytest.mark.parametrize("state", ["held", "confirmed", "expired"])
def test_only_one_of_two_concurrent_replacements_of_an_order_succeeds(shop, state):
    """The rejection names the order that won."""
    shop.ask(cart(("early", 1), hold_seconds=0 if state == "confirmed" else 5))
    shop.wait(6_000 if state == "expired" else 0)
    won, lost = shop.race(replacing(1, ("early", 1)), replacing(1, ("student", 1)))
    assert (won.order.number, lost.reason, lost.replaced_by) == (2, "order_state", 2)
    assert shop.states() == ["expired" if state == "expired" else "cancelled", "confirmed"]
    assert (successors(shop), shop.units("hall")) == ([2, 0], (2, 0))
    assert links(shop.ask(confirm(1)).order) == (0, 2)


def test_a_replacement_invalidates_the_cache_entries_of_the_returned_items(shop):
    """The new order contains neither the returned ticket nor its hall."""
    shop.ask(cart(("early", 1)))
    outcomes, apply = [], shop.state.apply
    shop.state.apply = lambda *entry: outcomes.append(apply(*entry)) or outcomes[-1]
    shop.ask(replacing(1, ("a", 1)))
    assert {*map(item_key, ("a", "early", "hall"))} <= {*outcomes[-1].keys}


def test_replacing_an_order_with_a_larger_quantity_moves_all_units_to_the_current_shared_capacity(
    shop,
):
    shop.ask(cart(("early", 1)))
    change(shop, early={"uses": (("a", 2),)})
    shop.ask(replacing(1, ("early", 2)))
    assert (shop.units("hall"), shop.units("a")) == ((3, 0), (1, 0))


def test_a_sell_order_cannot_be_replaced(shop):
    """Its units may have been sold again."""
    shop.ask(Purchase("a", 2, "sell", key(), forwarded=False))
    assert shop.ask(replacing(1, ("a", 1))).reason == "order_state"
    assert shop.units("a") == (7, 0)


def test_a_lowered_customer_limit_rejects_only_replacements_that_add_units(shop):
    shop.ask(cart(("a", 4), customer="c"))
    shop.operate(edit("a", limit_per_customer=1))
    assert lines(shop.ask(replacing(1, ("a", 4)))) == [("a", 4, 100)]
    assert lines(shop.ask(replacing(2, ("a", 3)))) == [("a", 3, 100)]
    assert shop.ask(replacing(3, ("a", 4))).reason == "customer_limit"


def test_a_replacement_can_extend_a_hold_at_the_limit_of_open_holds(shop, monkeypatch):
    """The replaced hold no longer counts toward the limit."""
    monkeypatch.setattr(shop_limits, "MAX_OPEN_HOLDS", 1)
    shop.ask(cart(("a", 1), hold_seconds=60))
    assert shop.ask(cart(("a", 1), hold_seconds=60)).reason == "hold_limit"
    assert shop.ask(replacing(1, ("a", 1), hold_seconds=600)).order.state == "held"


def test_a_cancelled_order_cannot_be_replaced(shop):
    """Its payment may have been refunded."""
    shop.ask(cart(("early", 1)))
    shop.ask(cancel(1))
    assert shop.ask(replacing(1, ("early", 1))).reason == "order_state"


def test_replacing_an_expired_hold_keeps_its_price_but_rechecks_the_stock_and_customer_limit(shop):
    """An expired order has no units left to keep."""
    shop.operate(edit("hall", limit_per_customer=2))
    shop.ask(cart(("early", 2), customer="ann", hold_seconds=5))
    shop.wait(6_000)
    shop.operate(edit("early", price=500))
    for number, (customer, reason) in enumerate(
        [("bob", "out_of_stock"), ("ann", "customer_limit")], 2
    ):
        shop.ask(cart(("pair", 1), customer=customer))
        assert shop.ask(replacing(1, ("early", 2))).reason == reason
        shop.ask(cancel(number))
    assert lines(shop.ask(replacing(1, ("early", 2)))) == [("early", 2, 100)]


def test_replacing_a_hold_past_its_deadline_marks_it_expired_and_confirms_the_new_order(shop):
    """The result does not depend on how soon the leader proposes expiry."""
    shop.ask(cart(("early", 3), hold_seconds=5))
    state = shop.state
    terms = (state.order_group, state.order_epoch, 2**60)
    submitted = requests.SubmitOrder(99, replacing(1, ("early", 3)), *terms)
    command = requests.OrderCommand(submitted, state.stamp + 6_000)
    shop.catalog.context.propose(None, wire.encode(command))
    shop.wait(0)
    assert (shop.states(), successors(shop)) == (["expired", "confirmed"], [2, 0])


def test_replacing_an_order_for_another_customer_counts_its_units_toward_that_customers_limit(shop):
    shop.operate(edit("hall", limit_per_customer=1))
    for name in ("ann", "bob"):
        shop.ask(cart(("early", 1), customer=name))
    assert shop.ask(replacing(1, ("early", 1), customer="bob")).reason == "customer_limit"
    shop.ask(replacing(1, ("student", 1), customer="cy"))
    for state in (shop.state, restart(shop)):
        units = [state.ordering.book.customer_units(name, ["hall"]) for name in ("ann", "cy")]
        assert units == [{"hall": 0}, {"hall": 1}]


def test_both_ledger_rows_of_an_order_replacement_stay_in_one_log_entry_and_one_feed_page(
    shop, monkeypatch
):
    """Neither a read nor a recovered ledger can end between the rows."""
    shop.ask(cart(("early", 1)))
    shop.ask(replacing(1, ("student", 1)))
    ledger = shop.state.ledger
    *_, placed, released, new = ledger.after(0, ledger.length, 99)
    sequencer = SaleSequencer(placed.number, placed.chain)
    offer(sequencer, released)
    assert sequencer.ready() == []
    offer(sequencer, new)
    assert sequencer.ready(1) == [released, new]
    monkeypatch.setattr(event_feed, "PAGE_ROWS", 1)
    page = event_feed.read_feed(ledger, requests.ReadFeed(placed.number, placed.chain))
    assert [each.position for each in page.entries] == [released.number, new.number]


# --- conditional cancellations ---


def test_a_conditional_cancellation_applies_only_to_an_order_in_the_expected_state(shop):
    """The condition is evaluated in log order, so a stale request cannot cancel a paid order."""
    for _ in range(2):
        shop.ask(cart(("early", 1), hold_seconds=5))
    replies = shop.race(confirm(1), cancel_if(1, "held"), cancel_if(2, "confirmed"))
    assert [each.order.state for each in replies] == ["confirmed", "confirmed", "held"]
    replies = shop.race(cancel_if(1, "confirmed"), cancel_if(2, "held"), cancel_if(2, "held"))
    assert [each.order.state for each in replies] == ["cancelled"] * 3
    assert shop.units("hall") == (3, 0)


# --- sale windows ---


def test_a_sale_window_includes_its_start_and_excludes_its_end(shop):
    """A hold can still be confirmed after the end, and a replacement can keep its units."""
    start = shop.catalog.context.clock + 1_000
    change(shop, early={"sale_starts_at": start, "sale_ends_at": start + 1_000})
    change(shop, hall={"sale_ends_at": 1})  # like `on_sale`, it concerns only direct purchases
    shop.wait(999)
    early = shop.ask(request := cart(("a", 1), ("early", 1)))
    assert (early.reason, early.line, early.sale_starts_at) == ("not_on_sale", 1, start)
    assert shop.ask(request) == early
    shop.wait(1)
    assert lines(shop.ask(cart(("early", 2), hold_seconds=5)))
    shop.wait(1_000)
    late = shop.ask(Purchase("early", 1, "buy", key(), forwarded=False))
    assert (late.reason, late.rejection.sale_ends_at) == ("not_on_sale", start + 1_000)
    assert shop.ask(confirm(1)).order.state == "confirmed"
    assert shop.ask(replacing(1, ("early", 3))).reason == "not_on_sale"
    assert lines(shop.ask(replacing(1, ("early", 1))))


def test_rejections_before_a_sale_window_opens_are_remembered_outside_the_main_rejection_table(
    shop,
):
    """The first opens a second table for the others, so that a retry is still rejected."""
    change(shop, early={"sale_starts_at": shop.catalog.context.clock + 1_000})
    shop.ask(cart(("early", 1)))
    attempts = [cart(("early", 1)) for _ in range(20)]
    assert {each.reason for each in shop.race(*attempts)} == {"not_on_sale"}
    assert len(shop.state.refusals) == 1
    shop.wait(1_000)
    assert shop.ask(attempts[0]).reason == "not_on_sale"  # a delayed attempt must not buy
    assert shop.ask(cart(("early", 4))).reason == "out_of_stock"
    assert len(shop.state.refusals) == 2


def test_a_retry_gets_the_same_rejection_when_the_stock_exceeds_32_bits(shop):
    """Cancellations can raise a stock beyond what the rejection table can store, and with `uses` an
    order can need even more."""
    create(shop, gram=(0, {}), ton=(10**6, {"uses": (("gram", 10**6),)}))
    for _ in range(5):
        shop.operate(edit("gram", stock=10**9))
        shop.ask(cart(("ton", 1_000)))
    for number in range(1, 6):
        shop.ask(cancel(number))
    first = shop.ask(request := cart(("ton", 6_000)))
    assert (first.reason, first.item, shop.units("gram")[0]) == ("out_of_stock", "gram", 5 * 10**9)
    assert shop.ask(request) == first
