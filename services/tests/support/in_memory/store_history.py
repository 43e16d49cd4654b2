"""The logs of both groups for any sequence of requests, and disks that hold parts of them."""

import json
from collections.abc import Sequence

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.catalog_requests import Register, RegisterOrders
from emporium.core.contracts.messages.events import EVENTS_LEVEL, ItemState
from emporium.core.contracts.messages.order_requests import RecordSales
from emporium.core.ops.files import JOURNAL
from emporium.core.replication import wire
from emporium.core.replication.effects import Persist
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.messages import COMMAND, NOOP, Entry, SetLevel
from emporium.core.storage.journal import Journal
from emporium.local.folder import StoreFolder, write_json
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.in_memory import catalog_data
from tests.support.in_memory.catalog_data import FAR, START
from tests.support.in_memory.paired_states import numbered_items
from tests.support.store_journals import extend, first_entry


def key(name: object) -> str:
    """A valid idempotency key."""
    return f"key-{name!s:0>16}"


class History:
    """A store whose items 0, 1 and so on have 1,000 units. Each order entry records one row."""

    def __init__(self, level: int = EVENTS_LEVEL, items: int = 3) -> None:
        self.catalog = first_entry("catalog", 400.0, data_set(numbered_items(items), level=level))
        self.order = first_entry("order", 0.0, "")
        self.group = self.order[0].chain
        self.state = CatalogState()
        self.state.start(json.dumps(json.loads(self.catalog[0].command)["data"]))
        self._recorded, self._order_level = 0, levels.BASE
        extend(self.catalog, NOOP, "")
        extend(self.order, NOOP, "")
        self.apply(Register(RegisterOrders(self.group, 1, 0, ""), START))

    def apply(self, command: wire.Record | str) -> object:
        """Commit a catalog command, and record its rows in the order group."""
        text = command if isinstance(command, str) else wire.encode(command)
        fact = self.state.apply(extend(self.catalog, COMMAND, text).index, text).fact
        if self._order_level < self.state.level:
            self._order_level = self.state.level
            extend(self.order, COMMAND, wire.encode(SetLevel(self.state.level)))
        while self._recorded < self.state.ledger.length:
            self._recorded += 1
            record = self.state.ledger.record(self._recorded)
            extend(self.order, COMMAND, wire.encode(RecordSales((record,))))
        return fact

    def take(self, name: object, item: str = "0", quantity: int = 1, side: str = "buy") -> str:
        """The command of a one-line purchase."""
        return catalog_data.take(key(name), item, quantity, side=side, order_group=self.group)

    def buy(self, name: object, item: str = "0", quantity: int = 1, side: str = "buy") -> object:
        """Commit a one-line purchase."""
        return self.apply(self.take(name, item, quantity, side))

    def change(self, item: str, price: int | None = None, restock: int | None = None) -> None:
        """Change a price or restock."""
        self.apply(catalog_data.change(key(f"change-{len(self.catalog)}"), item, price, restock))

    def submit(self, request: shop.PlaceOrder | shop.SettleOrder) -> str:
        """The command of a cart, a confirmation or a cancellation."""
        submitted = shop.SubmitOrder(1, request, self.group, 1, FAR)
        return wire.encode(shop.OrderCommand(submitted, START))

    def cart(self, name: object, hold_seconds: int = 0) -> str:
        """The command of a customer's cart with two tickets and one unit of item 1."""
        lines = (shop.CartLine("ticket", 2), shop.CartLine("1", 1))
        return self.submit(shop.PlaceOrder(key(name), lines, "zoe", hold_seconds))

    def use_everything(self) -> None:
        """Commit every kind of event. Order 4 stays on hold, and zoe reaches her ticket limit."""
        ticket = ItemState("ticket", "Ticket", "shows", 500, 10, 0, True, 4)  # noqa: FBT003
        self.apply(shop.ItemCommand(shop.CreateItems(key("create"), (ticket,)), START))
        self.apply(self.cart("expired", 1))
        self.apply(shop.ExpireHolds(START + 2_000))
        for number, states in ((2, ("confirmed", "cancelled")), (3, ("confirmed",))):
            self.apply(self.cart(number, 3_600))
            for state in states:
                self.apply(self.submit(shop.SettleOrder(key("settle"), number, state)))
        self.apply(self.cart("open", 3_600))
        edits = (shop.ItemEdit("1", "New", "other", 7, stock=5, on_sale=False),)
        self.apply(shop.ItemCommand(shop.EditItems(key("edit"), edits), START))
        self.change("0", 99, 500)
        self.buy("large", "0", 1_200)
        self.buy("back", "2", 3, "sell")


def write_disk(
    folder: StoreFolder, name: str, entries: Sequence[Entry], incarnation: str = "", **more: object
) -> None:
    """Write a journal. By default it belongs to the voter that the bootstrap entry names."""
    path = folder.replica(name)
    path.mkdir(parents=True)
    journal = Journal(path, incarnation=lambda: incarnation or "abcde"[int(name[-1])])
    journal.open()
    journal.write(Persist(bootstrap=entries[0] if entries else None, entries=[*entries], **more))
    journal.close()


def write_disks(folder: StoreFolder, disks: dict[str, Sequence[Entry]]) -> None:
    """Write a store with three replicas per group, of which only these disks are left. The name of
    a group stands for all of its replicas."""
    folder.make()
    write_json(folder.store_file, {"edition": "bookstore", "catalog": 3, "order": 3})
    for name, entries in disks.items():
        for each in [name] if "-" in name else [f"{name}-{number}" for number in range(3)]:
            write_disk(folder, each, entries)


def data_files(folder: StoreFolder) -> dict[str, bytes]:
    """The journals and bootstrap states of a store, by path."""
    paths = [*folder.root.rglob(JOURNAL), *folder.root.rglob("restor*")]
    return {str(path): path.read_bytes() for path in paths}
