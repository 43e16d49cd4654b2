"""The advice of a restore to an earlier time follows what finally became of each order."""

import re

import pytest

from emporium.admin.archive.undone import ADVICE, REPLACED, undone_changes
from emporium.core.contracts.messages.events import CANCELLED, CONFIRMED
from emporium.core.contracts.messages.shop_requests import CartLine, PlaceOrder, SettleOrder
from emporium.core.contracts.rules.extended import with_extended
from tests.support.in_memory.archived_shop import HOUR, Shop


def act(shop, steps):
    """Each step concerns the newest order. `wait` lets a hold run out without its expiry."""
    ordering = shop.state.ordering
    for step in steps.split():
        shop.index += 1
        shop.now += HOUR if step in ("wait", "expire", "batch") else 1
        at, newest = (shop.index, shop.now), shop.state.ledger.orders
        if step in (CONFIRMED, CANCELLED):
            ordering.settle(*at, SettleOrder("key", newest, step))
        elif step in ("expire", "batch"):
            assert ordering.expire(*at, lines=100 * (step == "batch")).fact
        elif step != "wait":
            seconds = 60 * (step in ("hold", "extend"))
            cart = PlaceOrder(f"key-{shop.index}", (CartLine("ticket", 1),), "", seconds)
            if step in ("replace", "extend"):
                cart = with_extended(cart, replaces=newest)
            ordering.place(*at, cart, "00")


def advised(kept, omitted, end=None):
    """The order numbers by their advice."""
    act(shop := Shop(), kept)
    length = shop.state.ledger.length
    act(shop, omitted)
    pages = [[row] for row in shop.state.rows.texts()][length:end]
    return {
        fate: re.search(r": ([\d, ]+)\.", warning)[1]
        for warning in undone_changes(pages)
        for fate, advice in ADVICE.items()
        if advice in warning
    }


@pytest.mark.parametrize(
    ("kept", "omitted", "expected"),
    [
        ("buy", "cancelled", {CANCELLED: "1"}),
        ("hold", "confirmed", {CONFIRMED: "1"}),
        ("hold", "confirmed cancelled", {CANCELLED: "1"}),
        ("buy", "replace", {REPLACED: "1"}),
        ("buy", "replace replace", {REPLACED: "1"}),
        ("buy replace", "replace", {REPLACED: "2"}),
        ("buy", "replace replace cancelled", {CANCELLED: "1"}),
        ("buy", "replace buy replace cancelled", {REPLACED: "1"}),
        ("hold", "confirmed replace", {REPLACED: "1"}),
        ("hold", "extend confirmed", {REPLACED: "1"}),
        ("hold", "wait replace", {REPLACED: "1"}),
        ("hold expire", "replace", {REPLACED: "1"}),
        ("hold", "extend batch replace", {REPLACED: "1"}),
        ("hold", "extend expire", {}),
        ("hold", "extend batch", {}),
        ("hold", "expire", {}),
    ],
)
def test_each_order_gets_one_advice(kept, omitted, expected):
    """Only an order whose customer was left with nothing is to be cancelled."""
    assert advised(kept, omitted) == expected


def test_half_a_replacement_is_no_cancellation():
    """The successor's row is unreadable."""
    assert advised("buy", "replace", -1) == {REPLACED: "1"}
