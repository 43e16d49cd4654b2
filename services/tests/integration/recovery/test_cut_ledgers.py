"""A recovered ledger can end at any row, also inside a command that wrote several."""

import random
from collections import Counter

import pytest

from emporium.admin.backup.object_store import open_target
from emporium.admin.inspect.rules import broken_rules
from emporium.admin.recovery.catalog_catch_up import records
from emporium.admin.recovery.force_new import make_plan
from emporium.cli import main as cli
from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.catalog_requests import (
    Register,
    RegisterOrders,
    TakeConflict,
)
from emporium.core.contracts.messages.events import RELEASED
from emporium.core.contracts.messages.housekeeping import ExpireBatch
from emporium.core.contracts.rules.extended import attributes_of, order_attributes
from emporium.core.contracts.rules.used_items import uses_of
from emporium.core.ledger import event_keys
from emporium.core.replication import wire
from emporium.core.replication.messages import SetLevel
from emporium.local.folder import StoreFolder, read_store
from emporium.roles.catalog.items import item_writes
from emporium.roles.catalog.items.capacity import Capacity
from emporium.roles.catalog.items.figures import figures_of
from tests.support.forced_groups import recovered
from tests.support.in_memory import archived_shop
from tests.support.in_memory.catalog_data import START
from tests.support.in_memory.restarts import restarted
from tests.support.in_memory.store_history import History, write_disk, write_disks
from tests.support.in_memory.wired_shop import cancel, cart, confirm
from tests.support.sampling import sampled
from tests.unit.roles.order.test_conference import HALL, change, create, replacing


@pytest.fixture(autouse=True)
def one_item_per_row(monkeypatch):
    """Every batch can be cut after each item."""
    monkeypatch.setattr(item_writes, "ROW_CHARACTERS", 1)


class Sale(History):
    """Random orders and batches. `ends` has the items at the last row of each command."""

    def __init__(self, level, seed=0):
        self.ends, self.random = {}, random.Random(seed)
        super().__init__(level, items=2)

    def apply(self, command):
        fact = super().apply(command)
        self.ends[self.state.ledger.length] = self.state.inventory.rows()
        return fact

    def operate(self, request):
        return self.apply(shop.ItemCommand(request, START))

    def ask(self, request):
        return self.apply(self.submit(request))

    def batch(self, names):
        """The items in a random order, of which one or two become halls for the others."""
        chance = self.random
        halls = sorted(chance.sample(names, chance.choice((1, 1, 2))))
        for name in chance.sample(names, len(names)):
            used = [] if name in halls else halls
            values = {"uses": tuple((hall, chance.choice((1, 2))) for hall in used)}
            if self.state.level >= 6:
                values["deduct_earlier_sales"] = chance.random() < 0.7
            if self.state.level >= 7 and not name.startswith("c"):
                values["capacity"] = chance.choice((3, 12, 12))
            yield name, values

    def play(self):
        """Each kind of request, with new items."""
        choice, names = self.random.choice, [f"{n}{len(self.catalog)}" for n in "abc"]
        items = self.batch(names)
        create(self, **{name: (v.get("capacity", choice((12, 40))), v) for name, v in items})
        for name, seconds in zip(names, (0, 1, 3_600), strict=True):
            self.ask(cart((name, choice((1, 2, 3))), hold_seconds=seconds, customer="zoe"))
        change(self, **dict(self.batch(names)))
        for step in self.random.sample(range(4), 4):
            old = choice(orders_of(self.state)[-3:])
            if step == 0:
                self.ask(choice((confirm, cancel, cancel))(old.number))
            elif step == 1:
                self.ask(replacing(old.number, (choice((old.item, *names)), 1)))
            elif step == 2:
                self.apply(ExpireBatch(self.state.stamp + 2_000, 99))
            else:
                change(self, **dict(self.batch(names)))


class Resumed(History):
    """A recovered catalog, after a restart."""

    operate, ask = Sale.operate, Sale.ask

    def __init__(self, state):
        self.state, self.group = restarted(state), "new"
        self.apply(Register(RegisterOrders("new", 1, state.ledger.length, state.ledger.chain), 0))

    def apply(self, command):
        text = command if isinstance(command, str) else wire.encode(command)
        return self.state.apply(1_000 + self.state.ledger.length, text).fact


def orders_of(state):
    """All orders."""
    return state.ordering.book.page(0, 999)[0]


def forced(sale, path):
    """What `force-new` makes of a state transfer that stopped at each row."""
    rows = sale.state.rows.take()
    for cut in range(sale.state.ledger.find(event_keys.BASELINE_END).number, len(rows) + 1):
        folder = StoreFolder(path / str(cut))
        write_disks(folder, {})
        write_disk(folder, "catalog-1", [], "learner", rows=rows[:cut])
        yield cut, make_plan(folder, "catalog", read_store(folder)).state.machine


def archived(sale, path):
    """What `restore` makes of an archive that ends at each row."""
    ledger, store = sale.state.ledger, archived_shop.Shop(restored=restarted(sale.state))
    with open_target(str(path / "archive")) as objects:
        archiver = store.archiver(objects)
        for cut in range(ledger.find(event_keys.BASELINE_END).number, ledger.length + 1):
            store.state.ledger.resume(cut, ledger.chain_at(cut))
            assert archiver.sync()
            (scratch := path / str(cut)).mkdir()
            yield cut, archived_shop.restored(objects, scratch, [])


def expect_seats_counted(state):
    """Each item's shortfall is what the live orders lack of it."""
    lacking, book = Counter(), state.ordering.book
    for order in orders_of(state):
        if order.state not in RELEASED:
            placed = book.placement(order.number).change
            lacking.subtract({(user, used): units for user, used, units in uses_of(placed)})
            for line in placed.lines:
                for used, units in state.inventory[line.item].uses:
                    lacking[line.item, used] += units * line.quantity
    for item in state.inventory.all() if state.level >= 6 else ():
        gap = sum(units for (_, used), units in (+lacking).items() if used == item.item)
        counts = item.attributes
        if counts.capacity is not None:
            continue  # `broken_rules` counts its guests
        assert counts.uncounted_units + counts.deducted_units == gap
        assert not (counts.deduct_earlier_sales and counts.uncounted_units and item.stock)


def order_everything(store):
    """Exactly the items that break a rule are reported, and staff can correct them."""
    state, items = store.state, {item.item: item for item in store.state.inventory.all()}
    missing = {name for name in items if dict(items[name].uses).keys() - items.keys()}
    nested = {name for name in items.keys() - missing for n, _ in items[name].uses if items[n].uses}
    overfull = {
        name for name in items if items[name].attributes.uncounted_units > items[name].stock
    }
    assert {
        text.split()[1] for text in broken_rules(state, count_orders=True)
    } == missing | nested | overfull
    for name in items:
        assert state.copies_of(name)
        assert figures_of(state.inventory, (name,), 0).items
        result = store.ask(order := cart((name, 1), customer="zoe"))
        if name in missing or (name in nested and state.level >= 6):
            assert isinstance(result, shop.Rejection)
            assert store.ask(order) == result
        else:
            assert isinstance(result, shop.OrderResult) or result.reason == "out_of_stock"
    store.apply(SetLevel(6))
    for name in sorted(missing | nested):
        assert isinstance(change(store, **{name: {"uses": ()}}), shop.ItemsWritten)
    expect_seats_counted(state)
    assert broken_rules(state, count_orders=True) == broken_rules(state)
    for order in orders_of(state):
        store.ask(cancel(order.number))
    assert not broken_rules(state.head())
    assert all(item.stock == (item.capacity or item.initial) for item in items.values())


@pytest.mark.full
@pytest.mark.parametrize("recover", [forced, archived])
@pytest.mark.parametrize("seed", sampled(range(80)))
def test_a_ledger_that_is_cut_at_any_row_recovers_and_sells(tmp_path, seed, recover):
    """The store is upgraded halfway. No order is lost, and a whole command is recovered exactly."""
    sale = Sale(5 + (seed % 4 == 0), seed)
    sale.play()
    sale.apply(SetLevel(7 - seed % 2))
    sale.play()
    change(sale, **{"0": {"uses": (("1", 1),)}})
    change(sale, **{"1": {"uses": (("0", 1),)}, "0": {"uses": ()}})  # its first row makes a cycle
    for cut, state in recover(sale, tmp_path):
        orders = orders_of(state)
        assert len(orders) == sale.state.ledger.orders_at(cut)
        assert all(order_attributes(order).replaced_by <= len(orders) for order in orders)
        if cut in sale.ends:
            assert (state.ledger.length, state.inventory.rows()) == (cut, sale.ends[cut])
        rows = records(state.ledger, 0, state.ledger.length)
        told = {n.item: attributes_of(n) for row in rows for n in getattr(row.change, "items", ())}
        assert told == {item.item: item.attributes for item in state.inventory.all()}
        expect_seats_counted(state)
        order_everything(Resumed(state))


def replacement_in_a_full_hall():
    """The sale, and the row that cancels the replaced order."""
    sale = Sale(7)
    create(sale, gala=(9, {}), hall=(1, {"capacity": 1}))
    sale.ask(cart(("hall", 1)))
    sale.ask(cart(("gala", 1)))
    change(sale, gala={"uses": HALL})
    assert isinstance(sale.ask(replacing(2, ("gala", 1))), shop.OrderResult)
    return sale, sale.state.ledger.find(event_keys.of_transition(2, slot="released")).number


@pytest.mark.parametrize("recover", [forced, archived])
def test_half_a_replacement_in_a_full_hall_is_undone(tmp_path, recover):
    """A recount takes the place of the dropped row, so the ledger changes but keeps its length."""
    sale, cut = replacement_in_a_full_hall()
    state = dict(recover(sale, tmp_path))[cut]
    assert state.ledger.length == cut
    assert [order.state for order in orders_of(state)] == ["confirmed", "confirmed"]
    assert state.inventory["hall"].stock == 0


def test_a_recount_does_not_pass_for_the_rest_of_a_batch(tmp_path):
    """The retry of the batch must not be told that its second edit was made."""
    sale, folder = Sale(6), StoreFolder(tmp_path)
    sale.buy("early")
    change(sale, **{"0": {"uses": (("1", 1),)}, "1": {"deduct_earlier_sales": True}})
    write_disks(folder, {"order": sale.order[:-1]})
    assert recovered(folder).apply(2, sale.catalog[-1].command).fact == TakeConflict()


def test_force_new_names_a_ticket_without_its_hall(tmp_path, capsys):
    """It recovers all the same, and creating the hall opens the sale."""
    sale, folder = Sale(6), StoreFolder(tmp_path)
    create(sale, gala=(9, {"uses": HALL}), hall=(5, {}))
    write_disks(folder, {"order": sale.order[:-1]})
    store = Resumed(recovered(folder))
    assert "gala" in capsys.readouterr().out
    assert store.buy("closed", "gala").reason == shop.NOT_ON_SALE
    create(store, hall=(5, {}))
    assert store.buy("open", "gala").sale
    assert not broken_rules(store.state)


@pytest.mark.parametrize(("seats", "status"), [(2, 1), (3, 0)])
@pytest.mark.parametrize("level", [6, 7])
def test_verify_and_restore_name_an_overfull_hall(tmp_path, capsys, level, seats, status):
    """Only `verify` fails."""
    sale, folder = Sale(level), StoreFolder(tmp_path / "data")
    create(sale, gala=(9, {}), arena=(seats, {"capacity": seats} if level == 7 else {}))
    sale.buy("early", "gala", 3)
    change(sale, gala={"uses": (("arena", 1),)})
    write_disks(folder, {"catalog": sale.catalog, "order": sale.order})
    data, file = ["--data", str(folder.root)], str(tmp_path / "backup")
    assert cli.main(["backup", file, *data]) == 0
    for words, expected in ((["verify"], status), (["restore", file], 0)):
        assert cli.main([*words, *data]) == expected
        assert ("arena" in capsys.readouterr().out) == bool(status)


def test_verify_counts_the_guests_of_a_room_from_the_orders(tmp_path, capsys, monkeypatch):
    """All replicas have the same bug, so their states agree."""
    monkeypatch.setattr(Capacity, "uses_changed", lambda *_: None)
    sale, folder = Sale(7), StoreFolder(tmp_path)
    create(sale, gala=(9, {}), arena=(5, {"capacity": 5}))
    sale.buy("early", "gala", 3)
    change(sale, gala={"uses": (("arena", 1),)})
    write_disks(folder, {"catalog": sale.catalog, "order": sale.order})
    assert cli.main(["verify", "--data", str(tmp_path)]) == 1
    assert "arena" in capsys.readouterr().out
