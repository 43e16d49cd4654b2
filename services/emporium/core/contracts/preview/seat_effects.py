"""Describes how a write changes the units that existing orders have, and those that are free."""

from collections import Counter
from collections.abc import Iterator
from typing import Final

from emporium.core.contracts.preview.prediction import Item, Prediction
from emporium.core.contracts.preview.records import Effect
from emporium.core.contracts.preview.titles import mention, mentions
from emporium.core.contracts.rules.attribute_kinds import time_text
from emporium.core.contracts.rules.supply_rules import DEDUCT
from emporium.core.contracts.rules.text import listed

_UNLIMITED: Final = "emporium edit-item {} --capacity unlimited"


def seat_effects(result: Prediction, now_ms: int) -> Iterator[Effect]:
    """Yield the effects on the tickets that move, and on every item whose units change."""
    now, explained = time_text(now_ms), set()
    for name in result.changes:
        old = result.before.get(name)
        if old and result.sets(name, "uses") and old.uses != result.after[name].uses:
            for effect in _of_move(result, name):
                explained.update(effect.items)
                yield effect
    for name in result.resupplied:
        old, new = result.before.get(name), result.after[name]
        if new.is_sized:
            if name not in explained:
                yield from _resold_seats(result, name, now)
            yield from _occupancy(name, old, new)
            yield from _limiting_tickets(result, name, now)
        elif new["capacity"] is None:
            yield from _earlier_sales(result, name)
            yield from _remaining_stock(result, name)
        if old and None in {old["capacity"], new["capacity"]}:
            yield from _resold_units(result, name)
    yield from _unused_rooms(result)


def _unused_rooms(result: Prediction) -> Iterator[Effect]:
    """A copied event whose tickets still name the original's room, and so would take its seats."""
    new = {name: result.after[name] for name in result.changes if name not in result.before}
    closed = (x for x, each in new.items() if each.is_room and not each["on_sale"])
    unused = [x for x in closed if not result.users[x]]
    tickets = [x for x, each in new.items() if unused and each.uses.keys() & result.before.keys()]
    if tickets:
        text = (
            f"no ticket uses the new room {mentions(unused)}; check the rooms of"
            f" {mentions(tickets)}"
        )
        yield Effect("occupancy", [*unused, *tickets], text, harmful=True)


def _of_move(result: Prediction, name: str) -> Iterator[Effect]:
    ordered = result.before[name].ordered
    old, new = result.before[name].uses, result.after[name].uses
    rooms = {x for x in old + new if x in result.after and result.after[x].is_room}
    before, after = (Counter({x: uses[x] for x in uses if x in rooms}) for uses in (old, new))
    seats, left = before.total() - after.total(), [*before - after]
    if ordered is None:
        text = (
            f"the orders of {mention(name)} could not be counted, so their seats may be sold again"
        )
        yield Effect("unchecked", [name], text, harmful=True)
    elif seats > 0 and ordered:
        text = (
            f"the orders of {mention(name)} lose {seats * ordered:,} of their seats in"
            f" {mentions(left)}, which can then be sold again"
        )
        yield Effect("seats_lost", [name, *left], text, harmful=True)
    elif seats > 0:
        text = f"{mention(name)} takes fewer seats: {_seats(after)} instead of {_seats(before)}"
        yield Effect("rule_removed", [name], text, harmful=True)
    elif not new:
        text = (
            f"{mention(name)} no longer takes any unit of {mentions(old)}, and can sell beyond that"
        )
        yield Effect("rule_removed", [name], text, harmful=True)


def _seats(uses: Counter[str]) -> str:
    """The seats by room, as in "2 in sat and 1 in sun"."""
    return " and ".join(f"{units:,} in {mention(room)}" for room, units in uses.items()) or "none"


def _resold_seats(result: Prediction, room: str, now: str) -> Iterator[Effect]:
    """Orders leave a room that keeps selling. That is right for a real move, but oversells if their
    new `uses` names another kind of capacity, such as a lunch."""
    staying = [
        x for x in result.users[room] if x in result.before and room in result.before[x].uses
    ]
    sellers = [name for name in (room, *staying) if result.after[name].sells(now)]
    if sellers and (seats := -result.moved[room]) > 0:
        text = (
            f"orders leave {seats:,} of the seats in {mention(room)}, which {mentions(sellers)} can"
            " sell again"
        )
        yield Effect("seats_resold", [room], text, harmful=True)


def overfull(name: str, capacity: int, occupied: int, *, has_uses: bool = False) -> str:
    """The warning about a room or a ticket type whose orders exceed its capacity."""
    size = "own limit" if has_uses else "capacity"
    remedy = ", or that limit is raised or removed" if has_uses else " or moved"
    return (
        f"{name} is overfull by {occupied - capacity:,} ({size} {capacity:,}, occupied"
        f" {occupied:,}); it sells nothing until enough orders are cancelled{remedy}"
    )


def _occupancy(name: str, old: Item | None, new: Item) -> Iterator[Effect]:
    if excess := new.count("uncounted_units"):
        grows = not (old and old.is_sized) or excess > old.count("uncounted_units")
        text = overfull(mention(name), new["capacity"], new.guests, has_uses=bool(new["uses"]))
        yield Effect("overfull", [name], text, harmful=grows)
    elif old or new.guests:
        free = new.count("stock")
        text = (
            f"{mention(name)} has {new.guests:,} of {new['capacity']:,} occupied, and {free:,} free"
        )
        yield Effect("occupancy", [name], text, harmful=False)


def _limiting_tickets(result: Prediction, room: str, now: str) -> Iterator[Effect]:
    """Free seats that cannot be sold because of the ticket types' own limits."""
    old, new = result.before.get(room), result.after[room]
    tickets = {x: result.after[x] for x in result.users[room] if not result.after[x].has_ended(now)}
    units, free = {name: each["uses"][room] for name, each in tickets.items()}, new.count("stock")
    seats = {name: each.count("stock") * units[name] for name, each in tickets.items()}
    names = [x for x in tickets if seats[x] + units[x] <= free]
    if stale := [name for name in names if _is_outgrown(result, name)]:
        names, harmful = stale, True
    elif names and sum(seats.values()) < free and len(names) == len(tickets):
        # A room's first ticket type may be meant to sell few, so only a new or larger room warns.
        harmful = not new["on_sale"] and (not old or new["capacity"] > old.count("capacity"))
    else:
        return
    limits = listed([f"{mention(name)} ({tickets[name].count('stock'):,} left)" for name in names])
    text = f"{mention(room)} has {free:,} free, but an own limit restricts {limits}"
    yield Effect("limits_room", [*names, room], text, harmful, _UNLIMITED.format(names[0]))


def _remaining_stock(result: Prediction, name: str) -> Iterator[Effect]:
    """A ticket type whose capacity is emptied, which looks like the removal of its own limit."""
    old, new = result.before.get(name), result.after[name]
    if old and old.is_sized and new["uses"] and not result.sets(name, "stock"):
        text = (
            f"the own limit of {mention(name)} becomes a stock of {new.count('stock'):,}, which"
            " still limits its sale"
        )
        yield Effect("limits_room", [name], text, harmful=True, command=_UNLIMITED.format(name))


def _is_outgrown(result: Prediction, ticket: str) -> bool:
    """Whether a ticket type's own limit covered a whole room before the write, but covers none
    now. Such a limit was only a copy of the room's size."""
    old = result.before.get(ticket)
    if old is None or result.sets(ticket, "stock", "restock", "capacity"):
        return False
    total = old["capacity"] if old.is_sized else old["stock"] + (old.ordered or 0)

    def covers(item: Item | None, units: int) -> bool:
        return item is not None and item.is_room and total >= item["capacity"] // units

    before, after = old["uses"] or {}, result.after[ticket]["uses"]
    return any(
        covers(result.before.get(used), units) for used, units in before.items()
    ) and not any(covers(result.after.get(used), units) for used, units in after.items())


def _is_goods(item: Item) -> bool:
    return bool(item["on_sale"] and item["price"])


def _remedy(name: str, item: Item) -> tuple[str, str]:
    """The advice and the command for a used item with a stock. A capacity suits only a room,
    because the sold parts of a bundle have left the store."""
    advice = (
        f"; if {mention(name)} is a room, give it a capacity that counts all its seats, sold or not"
    )
    return advice, "" if _is_goods(item) else f"emporium edit-item {name} --capacity N"


def _earlier_sales(result: Prediction, name: str) -> Iterator[Effect]:
    """The effects on a used item that has a stock, and so does not follow moves of orders."""
    new, label = result.after[name], mention(name)
    old = result.before.get(name, Item({}))
    advice, command = _remedy(name, new)
    deducted = new.count("deducted_units") - old.count("deducted_units")
    if deducted < 0:
        text = f"earlier orders lose {-deducted:,} of the units of {label}, which can be sold again"
        yield Effect("seats_lost", [name], text, harmful=True)
    elif (lacking := new.count("uncounted_units")) > old.count("uncounted_units"):
        text = f"earlier orders lack {lacking:,} of the units of {label} that they need"
        if new[DEDUCT]:
            text += "; it sells nothing until it is restocked"
            yield Effect("overfull", [name], text + advice, harmful=True, command=command)
        else:  # a request that sets the field to false means that
            text += f"; {DEDUCT} is off, so its stock does not cover them"
            deduct = f"emporium edit-item {name} --deduct-earlier-sales"
            yield Effect("units_resold", [name], text, not result.sets(name, DEDUCT), deduct)
    elif deducted:
        text = f"the store deducts {deducted:,} of the units of {label} for earlier orders"
        yield Effect("occupancy", [name], text, harmful=False)
    if kept := result.kept[name]:
        text = (
            f"earlier orders still occupy {kept:,} of the units of {label} that they no longer"
            f" need; do not restock those, because a refund returns them too{advice}"
        )
        yield Effect("seats_kept", [name], text, harmful=True, command=command)


def _resold_units(result: Prediction, name: str) -> Iterator[Effect]:
    """A new stock or a first capacity, which may count sold or absent units."""
    old, new, change = result.before[name], result.after[name], result.changes.get(name, {})
    rise = f"the stock of {mention(name)} rises from {old['stock']:,} to {new.count('stock'):,}"
    if new.count("stock") <= old["stock"]:
        return
    remedy, has_moved_orders = "", old.count("uncounted_units") or old.count("deducted_units")
    if new.is_sized and new.count("stock") + result.moved[name] > old["stock"]:
        text = f"with a capacity, {rise}; check that {new['capacity']:,} units exist"
    elif "stock" in change and old.ordered != old.count("held"):
        orders = f"orders already have {old.ordered:,}" if old.ordered else "it may have orders"
        text = f"{rise}, and {orders}; a number that includes sold units sells them again"
    elif "restock" in change and has_moved_orders and not _is_goods(new):
        advice, remedy = _remedy(name, new)
        text = f"{rise}, but a restock does not move earlier orders, so the new units must exist"
        text += advice
    else:
        return
    yield Effect("units_resold", [name], text, harmful=True, command=remedy)
