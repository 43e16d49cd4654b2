"""Finds the rooms that lose guests because a cancelled ticket admits to several rooms."""

from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from functools import cache
from typing import NamedTuple

from emporium.client.http_client import Client, ItemNotFoundError, ReadItem


class LostSeats(NamedTuple):
    """A room, and the number of seats that it loses by ticket ID."""

    room: ReadItem
    seats: dict[str, int]


def other_rooms(store: Client, units: Mapping[str, int], named: Collection[str]) -> list[LostSeats]:
    """List the rooms that are not `named` and lose seats if these `units` of each item are
    cancelled, sorted by ID. Only tickets for several rooms count, with their current `uses`.
    Raises StoreError."""
    lookup = cache(store.lookup)
    lost: dict[str, dict[str, int]] = {}
    for ticket in sorted(units):
        uses = lookup(ticket).uses or {}
        rooms = _rooms_among(uses, lookup)
        for room in rooms:
            if len(rooms) > 1 and room not in named:
                lost.setdefault(room, {})[ticket] = units[ticket] * uses[room]
    return [LostSeats(lookup(room), lost[room]) for room in sorted(lost)]


def _rooms_among(uses: Iterable[str], lookup: Callable[[str], ReadItem]) -> list[str]:
    rooms = []
    for name in uses:
        with suppress(ItemNotFoundError):  # a recovery may have lost it
            if lookup(name).is_room:
                rooms.append(name)
    return rooms
