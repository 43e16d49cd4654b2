"""Clients of feature level 7: conversions, resizes, room swaps and conditional replacements."""

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.events import ItemState
from emporium.core.contracts.rules.extended import (
    batch_of,
    editing,
    with_extended,
    with_item_values,
)
from tests.simulation.clients.clients import TOPICS
from tests.simulation.clients.conference import TICKETS, Attendee

ROOMS = ("big", "small")
SIZES = (0, 2, 5, 10, 20, 20, 40)


class Organizer(Attendee):
    """An attendee who also moves the tickets between two rooms, and changes capacities."""

    actions = Attendee.actions | {"replace_any": 14, "configure": 20}

    def configure(self):
        """Create the rooms, and then change them or their users."""
        if ROOMS[0] not in self._prices:
            self._create_rooms()
        elif self.world.chance(0.15):
            super().configure()
        else:
            parts = self._random.choice(([self._move], [self._resize], [self._resize, self._move]))
            edits = {edit.item: edit for part in parts for edit in part()}
            self._write(shop.EditItems(self._key(), tuple(edits.values())))

    def _create_rooms(self):
        """The small room starts with a stock, so that it has orders when it is converted."""
        big, small = (ItemState(each, "Room", self._random.choice(TOPICS), 0, 12) for each in ROOMS)
        deducts = {"deduct_earlier_sales": self.world.chance(0.5)}
        rooms = with_item_values(big, {"capacity": 12}), with_item_values(small, deducts)
        self._send(batch_of(shop.CreateItems(self._key(), rooms)), self._think)

    def _move(self):
        choice, sample = self._random.choice, self._random.sample
        for ticket, room in zip(sample(TICKETS, choice((1, 2))), sample(ROOMS, 2), strict=False):
            rooms = choice(((room,),) * 4 + (ROOMS, ()))
            uses = tuple((each, choice((1, 1, 2))) for each in rooms)
            yield editing(shop.ItemEdit(ticket), {"uses": uses})

    def _resize(self):
        item = self._random.choice((*ROOMS, *ROOMS, *TICKETS))
        edit = shop.ItemEdit(item, limit_per_customer=self._random.choice((None, None, 0, 4)))
        yield editing(edit, {"capacity": self._random.choice((*SIZES, None, None))})

    def _replacement(self, order):
        return with_extended(super()._replacement(order), require_on_sale=self.world.chance(0.3))

    def _send(self, request, then=None, attempt=1):
        """Read a room after a write. That fills the caches, and shows a missed invalidation."""

        def read_room():
            room = self._random.choice(ROOMS)
            self.any_frontend().read(room, "", self._timeout_ms, done)

        def done(answer, *, cached):
            self.world.counts["cached_rooms"] += cached
            self._learn(answer)
            if then:
                then()

        reads = attempt == 1 and hasattr(request, "request_id") and self.world.chance(0.5)
        super()._send(request, read_room if reads else then, attempt)
