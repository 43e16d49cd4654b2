"""Items with a capacity: stock = max(0, capacity - occupied) after every command."""

import random
from collections import Counter

import pytest

from emporium.admin.recovery.catalog_catch_up import catalog_from_baseline, catch_up
from emporium.core.contracts.messages import shop_requests as requests
from emporium.core.contracts.messages.catalog_requests import ChangeItem
from emporium.core.contracts.messages.events import RELEASED
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.contracts.rules.extended import item_values, with_order_values
from emporium.roles.catalog.items.capacity import MAX_BALANCES
from tests.support.in_memory.wired_shop import WiredShop, cancel, cart, confirm, edit, key
from tests.support.sampling import sampled
from tests.unit.roles.order.test_capacity import DEDUCT, figures, venue
from tests.unit.roles.order.test_conference import HALL, change, create, replacing, restart


def room(size, **values):
    """The arguments of `create` for an item with a capacity."""
    return size, {"capacity": size, **values}


def into(name):
    """The edit that puts a ticket type into a room."""
    return {"uses": ((name, 1),)}


def seats(shop, name):
    """The free and the occupied seats."""
    item = figures(shop, name).view
    return item.stock, item_values(item)["occupied"]


def rebuilt(shop):
    """The catalog as a restore builds it from the ledger."""
    catalog = catalog_from_baseline(shop.state.ledger, sells_within_stock=False)
    catch_up(catalog, shop.state.ledger, 7)
    return catalog


@pytest.fixture
def shop():
    """Order 1 has 10 seats for jazz in `big`, and order 2 fills `small` for rock."""
    made = WiredShop()
    create(made, big=room(100), small=room(40), jazz=(500, into("big")), rock=(500, into("small")))
    made.ask(cart(("jazz", 10)))
    made.ask(cart(("rock", 40)))
    return made


def test_sold_seats_move_with_their_ticket_type_to_a_new_room_and_are_freed_there_if_cancelled(
    shop,
):
    """Neither the swap nor the cancellation changes the room's revision."""
    revision = figures(shop, "small").revision
    change(shop, rock=into("big"), jazz=into("small"))
    assert (seats(shop, "small"), seats(shop, "big")) == ((30, 10), (60, 40))
    assert shop.race(cancel(2), cart(("jazz", 31)))[1].value == 30
    assert (seats(shop, "small"), seats(shop, "big")) == ((30, 10), (100, 0))
    assert figures(shop, "small").revision == revision


@pytest.mark.parametrize("is_batch", [True, False])
def test_a_negative_restock_lowers_the_capacity_of_a_sold_out_room_but_not_below_zero(
    shop, is_batch
):
    def restock(units):
        single = ChangeItem("small", None, units, key())
        return shop.operate(edit("small", restock=units) if is_batch else single)

    restock(-4)
    shop.ask(replacing(2, ("rock", 38)))
    assert (seats(shop, "small"), shop.state.inventory.overfull) == ((0, 38), {"small"})
    assert restock(-37).reason == "out_of_stock"
    restock(-36)
    assert restart(shop).inventory["small"].capacity == 0


def test_a_rooms_capacity_is_not_raised_by_a_stock_edit_a_sell_order_or_the_automatic_restock(shop):
    assert shop.operate(edit("small", stock=40)).field == "stock"
    shop.ask(Purchase("rock", 1, "sell", key(), forwarded=False))
    assert seats(shop, "small") == (0, 40)
    assert [each.item for each in shop.state.inventory.below(2)] == ["b"]


def test_a_rooms_capacity_cannot_be_unset_if_it_is_overbooked_or_sold_tickets_changed_rooms(shop):
    """A plain stock would take back the seats of moved orders, or the excess of an overbooked
    room."""
    change(shop, jazz={"uses": ()}, small={"capacity": 39})
    for name in ("big", "small"):
        assert change(shop, **{name: {"capacity": None}}).field == "capacity"
    shop.ask(cancel(1))
    assert change(shop, big={"capacity": None}, rock=into("big")).field == "capacity"
    change(shop, big={"capacity": None})
    assert seats(shop, "big") == (100, None)


def test_an_order_above_the_customer_limit_of_its_new_room_can_shrink_but_not_grow(shop):
    shop.ask(cart(("jazz", 5), customer="ann"))
    change(shop, jazz=into("small"), small={"limit_per_customer": 2, "capacity": 99})
    assert shop.ask(replacing(3, ("jazz", 6))).reason == "customer_limit"
    assert shop.ask(replacing(3, ("jazz", 4))).order.number == 4


def test_the_customer_limit_of_a_room_counts_the_tickets_that_are_in_it_now(shop):
    """Ann's jazz tickets have left `big`, and Bob's are refunded."""
    for customer in ("ann", "bob"):
        shop.ask(cart(("jazz", 2), customer=customer))
    limit = {"limit_per_customer": 2}
    change(shop, jazz=into("small"), rock=into("big"), small=limit, big=limit)
    shop.ask(cancel(4))
    assert shop.ask(cart(("jazz", 1), customer="ann")).reason == "customer_limit"
    assert shop.ask(cart(("rock", 2), customer="ann")).order
    first, second = shop.race(*[cart(("jazz", n), customer="bob") for n in (2, 1)])
    assert (first.order.quantity, second.reason) == (2, "customer_limit")


@pytest.mark.parametrize("is_expired", [True, False], ids=["expired", "overdue"])
def test_replacing_an_expired_hold_must_fit_the_rooms_current_capacity_and_customer_limit(
    shop, is_expired
):
    """The result does not depend on how soon the leader proposes expiry."""
    shop.ask(cart(("jazz", 3), hold_seconds=1, customer="ann"))
    change(shop, big={"capacity": 12})
    if not is_expired:
        shop.catalog.service._expirer.tick = lambda _: None
    shop.wait(2_000)
    assert shop.ask(replacing(3, ("jazz", 3))).value == 2
    change(shop, big={"capacity": 99, "limit_per_customer": 2})
    assert shop.ask(replacing(3, ("jazz", 3))).reason == "customer_limit"


def test_a_replacement_can_require_its_items_to_be_on_sale(shop):
    """A line that the replacement keeps retains its price, and ignores the end of its sale
    window."""

    def replace(number):
        values = {"replaces": number, "require_on_sale": True}
        return shop.ask(with_order_values(cart(("jazz", 10)), values))

    shop.operate(edit("jazz", price=999))
    change(shop, jazz={"sale_ends_at": 1})
    assert replace(1).order.lines[0].price == 100
    change(shop, jazz={"on_sale": False})
    assert replace(3).reason == "not_on_sale"
    assert shop.ask(replacing(3, ("jazz", 10))).order.number == 4


def test_setting_a_halls_capacity_counts_sales_already_deducted_from_its_stock_only_once():
    """Setting the same capacity again changes nothing."""
    shop = venue(level=6)
    shop.ask(cart(("vip", 6), ("regular", 4)))
    change(shop, vip={"uses": HALL}, hall=DEDUCT)
    shop.set_level(7)
    for _ in range(2):
        assert change(shop, hall={"capacity": 40}).items[0].attributes.deducted_units == 0
        assert seats(shop, "hall") == (30, 10)
    shop.ask(cancel(1))
    assert seats(shop, "hall") == (40, 0)


def test_upgrading_to_feature_level_7_does_not_count_tickets_that_left_a_hall_as_occupying_it():
    """A ledger that ends before that count is restored at level 6."""
    shop = venue(level=5)
    shop.ask(cart(("regular", 4)))
    change(shop, regular={"uses": ()})
    shop.set_level(6)
    assert rebuilt(shop).level == 6
    shop.set_level(7)
    assert rebuilt(shop).level == 7
    change(shop, hall={"capacity": 40})
    assert seats(shop, "hall") == (40, 0)


def test_moving_a_ticket_type_through_many_rooms_leaves_every_former_room_empty(shop):
    """The rooms are empty both before and after the refunds."""
    names = [f"room{number:02}" for number in range(MAX_BALANCES + 3)]
    create(shop, tour=(99, {}), **{name: room(50) for name in names})
    for name in names:
        change(shop, tour=into(name))
        shop.ask(cart(("tour", 1)))
    change(shop, tour=into(names.pop(-2)))
    assert {seats(shop, name) for name in names} == {(50, 0)}
    assert [n.stock for n in rebuilt(shop).inventory.all()] == [
        n.stock for n in restart(shop).inventory.all()
    ]
    shop.race(*[cancel(3 + number) for number in range(len(names) + 1)])
    assert {seats(shop, name) for name in names} == {(50, 0)}
    assert rebuilt(shop).inventory.rows() == restart(shop).inventory.rows()


class RandomRooms:
    """Any item can be ordered, get a capacity, use others or be used."""

    NAMES = tuple("pqrst")

    def __init__(self, seed):
        self.random, self.shop = random.Random(seed), WiredShop(level=5)
        self.sizes, self.uses = {}, dict.fromkeys(self.NAMES, ())
        create(self.shop, **{name: (9999, {}) for name in self.NAMES})

    def orders(self):
        """All orders, as they are now."""
        return self.shop.ask(requests.ListOrders(0, 0, "linearizable")).orders

    def guests(self, orders):
        """The units that these orders or carts occupy."""
        units = Counter()
        for order in orders:
            for line in () if getattr(order, "state", "") in RELEASED else order.lines:
                for name, each in ((line.item, 1), *self.uses[line.item]):
                    units[name] += each * line.quantity
        return units

    def place(self, request, *old):
        """An order is short of stock exactly if it would add a guest to a full room."""
        added, before = self.guests([request]) - self.guests(old), self.guests(self.orders())
        fits = all(before[n] + added[n] <= size for n, size in self.sizes.items() if added[n])
        reason = getattr(self.shop.ask(request), "reason", None)
        assert reason in ("order_state", None if fits else "out_of_stock")

    def step(self):
        """One random request."""
        shop, choice = self.shop, self.random.choice
        name, other, third = self.random.sample(self.NAMES, 3)
        lines = [(each, choice((1, 2, 3))) for each in (name, other)[: choice((1, 2))]]
        old = choice(self.orders()[-8:] or [None])
        match choice(("buy", "settle", "replace", "replace", "uses", "uses", "resize", "wait")):
            case "settle" if old:
                shop.ask(choice((confirm, cancel))(old.number))
            case "replace" if old:
                kept = [(n.item, max(1, n.quantity + choice((-1, 0, 1)))) for n in old.lines]
                self.place(replacing(old.number, *choice((kept, lines))), old)
            case "uses":
                both = tuple(sorted([(other, 1), (third, 2)]))
                new = {name: choice(((), ((other, 1),), both)), other: ()}
                if hasattr(change(shop, **{n: {"uses": uses} for n, uses in new.items()}), "items"):
                    self.uses |= new
            case "resize" if shop.state.level == 6:
                change(shop, **{name: DEDUCT})
            case "resize" if shop.state.level == 7:
                self.sizes[name] = max(0, self.guests(self.orders())[name] + choice((-2, 0, 3, 9)))
                change(shop, **{name: {"capacity": self.sizes[name]}})
            case "wait":
                shop.wait(2_000)
            case _:
                self.place(cart(*lines, hold_seconds=choice((0, 1))))


@pytest.mark.parametrize("seed", sampled(range(300), 3))
def test_stock_equals_capacity_minus_occupied_seats_after_every_random_command(seed):
    """The store passes through three levels, and its ledger and snapshot give the same items."""
    sale = RandomRooms(seed)
    for level, steps in ((5, 15), (6, 15), (7, 90)):
        sale.shop.set_level(level)
        for _ in range(steps):
            sale.step()
            guests = sale.guests(sale.orders())
            for name, size in sale.sizes.items():
                assert seats(sale.shop, name) == (max(0, size - guests[name]), guests[name])
    for catalog in (rebuilt(sale.shop), restart(sale.shop)):
        assert catalog.inventory.rows() == sale.shop.state.inventory.rows()
        assert +Counter({n: catalog.inventory.occupied(n) for n in sale.NAMES}) == guests
    assert sale.shop.order_state.totals_digest == sale.shop.state.totals_digest
