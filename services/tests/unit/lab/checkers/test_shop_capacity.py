"""The shop checker counts a room's guests itself, whatever stock the feed reports."""

import pytest

from emporium.core.contracts.messages.catalog_requests import QueryItem
from emporium.core.contracts.messages.events import ItemState
from emporium.core.contracts.messages.shop_requests import CartLine
from emporium.core.contracts.rules.extended import with_item_values
from emporium.core.contracts.rules.limits import LINEARIZABLE
from emporium.lab.checkers import shop
from emporium.lab.checkers.shop_history import Call, Event, Page, SeenOrder
from emporium.lab.checkers.shop_model import ShopModel


def item(name, stock, kind="changed", **values):
    """An item event."""
    return Event(f"item.{kind}", 0, with_item_values(ItemState(name, "", "", 0, stock), values))


def sale(number, name, quantity):
    """The event of an order that uses no other item."""
    lines = (CartLine(name, quantity, 0),)
    return Event("order.confirmed", 0, SeenOrder(number, "confirmed", lines))


MOVE = [
    item("hall", 5, "created", capacity=5),
    item("gig", 9, "created"),
    sale(1, "gig", 3),
    item("gig", 6, uses=(("hall", 1),)),
]
COUNTED = item("hall", 2, capacity=5)


@pytest.mark.parametrize(
    ("events", "is_correct"),
    [
        ([COUNTED, sale(2, "hall", 2)], True),
        ([item("hall", 0, capacity=0, uncounted_units=3)], True),
        ([], False),
        ([item("hall", 1, capacity=5)], False),  # a free seat is lost
        ([item("hall", 0, capacity=0)], False),  # it hides that it is overfull
        ([sale(2, "hall", 3), item("hall", 0, capacity=5, uncounted_units=1)], False),
    ],
)
def test_three_guests_move_into_a_hall_of_five(events, is_correct):
    """The count also survives from one run of the checker to the next."""
    assert shop.check([], MOVE + events).passed == is_correct
    shop.check([], MOVE, model=(model := ShopModel()))
    model.forget_events()
    assert shop.check([], events, model=model).passed == is_correct


def test_no_client_sees_a_move_before_its_seats_are_counted():
    """The two events belong to one command."""
    for hall, is_correct in ((COUNTED, True), (MOVE[0], False)):
        reads = [
            Call("ada", at, at, QueryItem(seen.item, LINEARIZABLE), Page((seen,)))
            for at, seen in enumerate((MOVE[-1].subject, hall.subject))
        ]
        assert shop.check(reads, [*MOVE, COUNTED]).passed == is_correct
