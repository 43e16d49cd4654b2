"""A season of sales and staff work, checked against a model without stocks or balances.

The model knows what staff typed, including each room's size, and who has a ticket.
"""

import copy
import csv
import io
import random
from collections import Counter

from emporium.admin.importing.item_export import exported_pages
from emporium.admin.importing.item_import import ItemImport
from emporium.admin.importing.store_items import StoreItems, as_file_items
from emporium.client.catalog import with_removals
from emporium.editions.item_files import reader
from emporium.local.errors import LocalError

ROOMS, TICKETS = ("large", "small", "007"), ("jazz", "rock", "folk")
GOODS = "mug"  # it has a stock
SUPPLY = {GOODS: 12, **dict.fromkeys(TICKETS, 9_999)}


def cell(field, value):
    """A value as staff type it into a spreadsheet."""
    if field == "uses":
        return " ".join(f"{room}:{seats}" for room, seats in (value or {}).items())
    return str(value / 100 if field == "price" else value)


class Season:
    """`store` has a `client`, and can `expire` a hold, `restart`, `back_up` and `restore`."""

    def __init__(self, store, seed):
        self.store, self.random, self.seen = store, random.Random(seed), Counter()
        self.typed = {name: {"title": name, "price": 500} for name in (*ROOMS, *SUPPLY)}
        for room, ticket, size in zip(ROOMS, TICKETS, (12, 5, 8), strict=True):
            self.typed[room]["capacity"], self.typed[ticket]["uses"] = size, {room: 1}
        stocks = {name: {"stock": units} for name, units in SUPPLY.items()}
        store.client.create_items(
            {"item": name, **values, **stocks.get(name, {})} for name, values in self.typed.items()
        )
        self.tickets, self.files, self.backup = {}, [], None
        self.imported = set()  # the record and the field of each edited cell
        self.supply, self.goods_changes = dict(SUPPLY), 0

    def play(self, rounds):
        """Each round has every kind of step, in a random order."""
        steps = [self.sell, self.sell, self.exchange, self.export, self.load] * 3
        steps += [self.refund, self.pay, self.swap, self.resize, self.edit] * 2
        steps += [self.abandon, self.store.restart, self.back_up_or_restore]
        for _ in range(rounds):
            for step in self.random.sample(steps, len(steps)):
                step()
                self.check()
            self.sell_out()

    def guests(self, *carts):
        """The units of each item that these carts need."""
        units = Counter()
        for cart in carts:
            for name, count in cart.items():
                rooms = self.typed[name].get("uses") or {}
                units.update({name: count} | {room: count * n for room, n in rooms.items()})
        return units

    def free(self):
        """The unsold units of each item. An overfull room has fewer than 0."""
        guests = self.guests(*self.tickets.values())
        sizes = self.supply | {room: self.typed[room]["capacity"] for room in ROOMS}
        return {name: size - guests[name] for name, size in sizes.items()}

    def check(self):
        """The store shows what staff typed, and offers exactly the free seats."""
        items, free = {each.item: each for each in self.store.client.items()}, self.free()
        for name, values in self.typed.items():
            assert {field: getattr(items[name], field) for field in values} == values
            assert items[name].stock == max(0, free[name])
        assert all(items[room].occupied == items[room].capacity - free[room] for room in ROOMS)
        self.seen["overfull"] += min(free.values()) < 0

    def order(self, cart, replaces=None, **options):
        """An order succeeds exactly if it adds no guest to a full room."""
        added, free = self.guests(cart) - self.guests(self.tickets.get(replaces, {})), self.free()
        result = self.store.client.place_order(cart, replaces=replaces, **options)
        if any(units > free[name] for name, units in added.items()):
            assert result.reason == "out_of_stock"
            return None
        self.goods_changes += GOODS in cart | self.tickets.pop(replaces, {})
        self.tickets[result.number] = cart
        return result.number

    def cart(self, without=()):
        """One or two lines."""
        names = [name for name in SUPPLY if name not in without]
        chosen = self.random.sample(names, self.random.choice((1, 1, 2)))
        return {name: self.random.randint(1, 3) for name in chosen}

    def any_order(self):
        """A live order's number, or None."""
        return self.random.choice([*self.tickets] or [None])

    def sell(self):
        self.order(self.cart(), hold_seconds=self.random.choice((None, 86_400)))

    def pay(self):
        if number := self.any_order():
            assert self.store.client.confirm(number).state == "confirmed"
            self.goods_changes += GOODS in self.tickets[number]

    def refund(self, number=None):
        if number := number or self.any_order():
            assert self.store.client.cancel(number).state == "cancelled"
            self.goods_changes += GOODS in self.tickets.pop(number)

    def exchange(self):
        if number := self.any_order():
            fewer = {name: max(1, count - 1) for name, count in self.tickets[number].items()}
            self.order(self.random.choice((fewer, self.cart(without=fewer))), number)

    def abandon(self):
        """A hold moves to another room, expires there, and is paid too late."""
        if number := self.order(cart := self.cart(), hold_seconds=1):
            self.swap()
            self.store.expire(number)
            del self.tickets[number]
            self.check()
            self.order(cart, number)

    def sell_out(self):
        """Every free seat can be sold, and no further one."""
        for name in TICKETS:
            free = self.free()
            count = min(free[each] // units for each, units in self.guests({name: 1}).items())
            number = count > 0 and self.order({name: count})
            assert not self.order({name: 1})
            if number:
                self.refund(number)

    def swap(self):
        one, other = self.random.sample(TICKETS, 2)
        edits = [
            {"item": a, "uses": self.typed[b]["uses"]} for a, b in ((one, other), (other, one))
        ]
        for batch in self.random.choice(([edits], [edits[:1], edits[1:]])):
            self.store.client.change_items(map(with_removals, batch))
        for each in edits:
            self.typed[each["item"]]["uses"] = each["uses"]

    def resize(self):
        room = self.random.choice(ROOMS)
        seats = max(self.random.choice((-3, 4)), -self.typed[room]["capacity"])
        self.store.client.change(room, restock=seats)
        self.typed[room]["capacity"] += seats

    def new_value(self):
        """An item, one of its fields, and a value."""
        chance = self.random
        name = chance.choice([*self.typed])
        rooms = {
            room: chance.choice((1, 1, 2)) for room in chance.sample(ROOMS, chance.randint(0, 2))
        }
        values = {"price": 50 * chance.randint(1, 30), "title": f"Soirée {chance.randint(1, 9)}"}
        values |= {"capacity": chance.randint(0, 25), "uses": rooms or None}
        field = chance.choice([*self.typed[name], *list(self.typed[name])[2:] * 2])
        return name, field, values[field]

    def edit(self):
        name, field, value = self.new_value()
        self.store.client.change_items([with_removals({"item": name, field: value})])
        self.typed[name][field] = value

    def export(self):
        """Export, edit up to three cells, sort the rows, and keep the file for later."""
        text = "".join(page for page, _ in exported_pages(self.store.client))
        rows = list(csv.DictReader(io.StringIO(text.removeprefix("\ufeff"))))
        by_name = dict(zip((each.item for each in self.store.client.items()), rows, strict=True))
        edits = {}
        for name, field, value in (self.new_value() for _ in range(self.random.randint(0, 3))):
            by_name[name][field] = cell(field, value)
            edits[name, field] = self.typed[name][field], value
        found = self.random.choice((0, 0, 2))  # in the attic
        by_name[GOODS]["stock"] = int(by_name[GOODS]["stock"]) + found
        count = found and (self.supply[GOODS], found, self.goods_changes)
        writer = csv.DictWriter(file := io.StringIO(), rows[0])
        writer.writeheader()
        writer.writerows(self.random.sample(rows, len(rows)))
        edits = {at: values for at, values in edits.items() if values[0] != values[1]}
        records = {name: row["exported"] for name, row in by_name.items()}
        self.files.append((file.getvalue(), edits, count, records))

    def load(self):
        """Import any earlier file, perhaps again. It changes its edited cells, or nothing."""
        if not self.files:
            return
        text, edits, count, records = self.random.choice(self.files + self.files[-1:] * 5)
        is_stale = count and count[2] != self.goods_changes
        conflicts = any(
            self.typed[name][field] not in both for (name, field), both in edits.items()
        )
        cells = {(records[name], field) for name, field in edits}
        cells |= {(records[GOODS], "stock")} if count else set()
        may_undo = any(record in records.values() for record, _ in self.imported - cells)
        stored = as_file_items(StoreItems(self.store.client).all())
        options = reader.ReadOptions(is_import=True, stored_items=lambda: stored)
        job = ItemImport(self.store.client, reader.parse(text, "file", options), set_stock=True)
        try:
            job.apply(job.plan(), lambda *_: None)
        except LocalError:
            if not (conflicts or is_stale or may_undo):
                raise
            self.seen["conflict"] += 1
            return
        assert not conflicts
        self.imported |= cells
        if count and (not is_stale or any("stock" in each.values for each in job.written)):
            self.supply[GOODS] = count[0] + count[1]  # once, and without any sold unit
            self.goods_changes += 1
        self.seen["imported"] += bool(job.written)
        for (name, field), (_, value) in edits.items():
            self.typed[name][field] = value

    def back_up_or_restore(self):
        """A restore loses everything since the backup, but staff keep their files."""
        if self.backup is None:
            self.store.back_up()
            self.backup = copy.deepcopy((self.typed, self.tickets, self.supply))
        else:
            self.store.restore()
            (self.typed, self.tickets, self.supply), self.backup = self.backup, None
            self.goods_changes += 1
