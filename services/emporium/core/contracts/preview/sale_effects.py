"""Describes how a write changes what customers can order, and at what price."""

from collections.abc import Callable, Iterator
from typing import Final

from emporium.core.contracts.preview.prediction import Item, Prediction
from emporium.core.contracts.preview.records import Effect, Kind
from emporium.core.contracts.preview.titles import mention, mentions
from emporium.core.contracts.rules.attribute_kinds import time_text
from emporium.core.contracts.rules.attributes import ITEM_KINDS, ItemAttributes
from emporium.core.contracts.rules.still_selling import RULES, still_selling

_JUMP: Final = 100  # the factor of a lost decimal mark
_ABSENT: Final = Item({"on_sale": False, "price": 0}, ordered=0)  # an item before its creation
_REMOVALS: Final = {
    "limit_per_customer": "the limit per customer of {} is removed",
    "sale_starts_at": "the start of the sale of {} is removed",
    "sale_ends_at": "the end of the sale of {} is removed",
}
_Applies = Callable[[Item, Item], object]


def sale_effects(result: Prediction, now_ms: int) -> Iterator[Effect]:
    """Yield each effect once, with all items that have it."""
    now = time_text(now_ms)
    pairs = [(x, result.before.get(x, _ABSENT), result.after[x]) for x in result.changes]

    def opens(old: Item, new: Item) -> bool:
        return not old.is_open(now) and new.is_open(now)

    def becomes_free(old: Item, new: Item) -> bool:
        return not new["price"] and new.sells(now) and (old["price"] or not old.sells(now))

    def jumps(old: Item, new: Item) -> bool:
        low, high = sorted((old.count("price"), new.count("price")))
        return low > 0 and high >= _JUMP * low

    def effect(kind: Kind, text: str, applies: _Applies, *, harmful: bool) -> Iterator[Effect]:
        if names := [name for name, old, new in pairs if applies(old, new)]:
            yield Effect(kind, names, text.format(mentions(names)), harmful=harmful)

    free = "this offers {} for free"
    if any(becomes_free(old, new) and not new["uses"] for _, old, new in pairs):
        free += "; a room need not be on sale for its tickets to sell"
    yield from effect("free_to_order", free, becomes_free, harmful=True)
    yield from effect(
        "price_jump", "the price of {} changes by a factor of 100 or more", jumps, harmful=True
    )
    # Setting `on_sale` states the intent, but a new or cleared time can open a sale by accident.
    yield from effect(
        "sale_opens",
        "the new sale window opens the sale of {} at once",
        lambda old, new: opens(old, new) and old["on_sale"],
        harmful=True,
    )
    yield from effect(
        "sale_opens",
        "the sale of {} opens at once",
        lambda old, new: opens(old, new) and not old["on_sale"],
        harmful=False,
    )
    yield from effect(
        "sale_closes", "the sale of {} closes", lambda old, new: opens(new, old), harmful=False
    )
    for rule, text in _REMOVALS.items():
        if names := [name for name, old, new in pairs if old[rule] and not new[rule]]:
            yield Effect("rule_removed", names, text.format(mentions(names)), harmful=True)
    yield from effect(
        "retitled",
        "existing orders of {} show the new title too; add new items for a new event",
        lambda old, new: old["title"] != new["title"] and old.ordered != 0,
        harmful=False,
    )
    yield from _still_selling(result, now_ms)


def _still_selling(result: Prediction, now_ms: int) -> Iterator[Effect]:
    changed = {name for name in result.changes if result.sets(name, *RULES)}
    closed = {
        x for x in changed & result.before.keys() if result.changes[x].get("on_sale") is False
    }
    related = set(changed)
    for name in changed:
        related.update(result.users[name], result.after[name].uses)
    items = {
        name: ItemAttributes(**{x: ITEM_KINDS[x].from_json(result.after[name][x]) for x in RULES})
        for name in sorted(related & result.after.keys())
    }
    for names, text in still_selling(items, changed, closed, now_ms, mention):
        yield Effect("still_selling", names, text, harmful=True)
