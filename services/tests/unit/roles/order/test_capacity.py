"""Seat counts after a change of `uses`, conditional edits, and lists at one ledger position."""

import random
from collections import Counter

import pytest
from msgspec.structs import replace

from emporium.admin.recovery.catalog_catch_up import catalog_from_baseline, catch_up
from emporium.core.contracts.messages import reports
from emporium.core.contracts.messages import shop_requests as requests
from emporium.core.contracts.messages.catalog_requests import ChangeItem
from emporium.core.contracts.messages.events import RELEASED, OrderChange
from emporium.core.contracts.messages.failures import Malformed
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.contracts.rules.extended import batch_of, editing, without_resets
from emporium.core.contracts.rules.used_items import uses_of
from tests.support.in_memory.wired_shop import WiredShop, cancel, cart, confirm, edit, key
from tests.support.sampling import sampled
from tests.unit.roles.order.test_conference import HALL, change, create, replacing, restart

DEDUCT = {"deduct_earlier_sales": True}


def venue(**options):
    """A hall of 40, and the ticket type `vip`, whose `uses` was forgotten."""
    made = WiredShop(**options)
    create(made, hall=(40, {"on_sale": False}), regular=(99, {"uses": HALL}), vip=(99, {}))
    return made


def seats(shop, name="hall"):
    """The free, uncounted and deducted units."""
    item = shop.state.inventory[name]
    return item.stock, item.attributes.uncounted_units, item.attributes.deducted_units


def figures(shop, name):
    """The staff's view of an item."""
    return shop.operate(reports.ReadFigures((name,))).items[0]


@pytest.mark.parametrize("is_expired", [True, False], ids=["expired", "overdue"])
@pytest.mark.parametrize(("level", "reason"), [(5, None), (6, "out_of_stock")])
def test_from_feature_level_6_replacing_an_expired_hold_needs_seats_in_a_hall_added_since(
    level, reason, is_expired
):
    """Level 5 accepts the payment, because its logs must replay as they did when it was
    released."""
    shop = venue(level=level)
    shop.ask(cart(("vip", 2), hold_seconds=1))
    change(shop, vip={"uses": HALL})
    shop.ask(cart(("regular", 40)))
    if not is_expired:
        shop.catalog.service._expirer.tick = lambda _: None
    shop.wait(2_000)
    assert shop.states()[0] == ("expired" if is_expired else "held")
    assert getattr(shop.ask(replacing(1, ("vip", 2))), "reason", None) == reason


def test_a_hall_deducts_a_ticket_types_earlier_sales_only_once_and_regains_their_released_seats():
    """The hall never sells more than 40 seats, and loses none."""
    shop = venue()
    shop.ask(cart(("vip", 6)))
    shop.ask(cart(("vip", 4), hold_seconds=1))
    change(shop, vip={"uses": HALL})
    assert seats(shop) == (40, 10, 0)
    for _ in range(2):
        assert change(shop, hall=DEDUCT).items[0].stock == 30
    assert shop.ask(cart(("regular", 31))).value == 30
    shop.wait(2_000)
    assert seats(shop) == (34, 0, 6)
    shop.ask(replacing(1, ("vip", 5)))
    assert seats(shop) == (35, 0, 5)
    change(shop, hall={"deduct_earlier_sales": False})
    assert seats(shop) == (40, 5, 0)


def test_an_overbooked_hall_does_not_sell_a_seat_that_becomes_free():
    """This also applies to the next order in the same log entry."""
    shop = venue()
    for line in (("vip", 10), ("regular", 2), ("regular", 36)):
        shop.ask(cart(line))
    change(shop, vip={"uses": HALL}, hall=DEDUCT)
    assert seats(shop) == (0, 8, 2)
    assert shop.race(cancel(2), cart(("regular", 1)))[1].reason == "out_of_stock"
    shop.ask(Purchase("regular", 1, "sell", key(), forwarded=False))
    assert seats(shop) == (0, 5, 5)
    assert shop.operate(ChangeItem("hall", None, 7, key())).view.stock == 2


def test_a_rebuilt_catalog_stays_at_feature_level_5_if_its_ledger_has_uncounted_sales_of_a_hall():
    """An archive names only its newest level. The restored store must be finalized again."""
    shop, levels = venue(level=5), []
    for step in (
        lambda: shop.ask(cart(("vip", 10), ("regular", 1))),
        lambda: change(shop, vip={"uses": HALL}),
        lambda: shop.set_level(6),
    ):
        step()
        rebuilt = catalog_from_baseline(shop.state.ledger, sells_within_stock=False)
        catch_up(rebuilt, shop.state.ledger, 6)
        levels.append(rebuilt.level)
    assert levels == [6, 5, 6]


def test_a_request_that_sets_the_read_only_field_deducted_units_is_malformed():
    shop = venue()
    assert isinstance(change(shop, hall={"deducted_units": 5}), Malformed)
    assert isinstance(create(shop, annex=(1, {"deducted_units": 5})), Malformed)


def test_only_one_of_two_restocks_conditional_on_the_same_revision_succeeds():
    """Orders do not change the revision, and a retry gets its first outcome."""
    shop = venue()
    seen = {"if_revision": figures(shop, "hall").revision}
    edits = (editing(requests.ItemEdit("hall", restock=5), seen),)
    both = [batch_of(requests.EditItems(key(), edits)) for _ in range(2)]
    shop.ask(cart(("regular", 1)))
    for _ in range(2):
        first, second = shop.race(*both, to=shop.catalog)
        assert (first.items[0].stock, second.reason) == (44, "item_changed")
    assert restart(shop).inventory["hall"].attributes.if_revision == ""
    assert without_resets(both[0]).min_level == 6, "an older store must not drop the condition"


def test_an_order_list_rejects_a_cursor_from_another_ledger():
    """A restore reuses positions, so the cursor's hash must match too."""
    shop = venue()
    for position in (1, 999):
        assert (
            shop.ask(reports.ListOrdersAt(0, 1, "", position, "0" * 32)) == requests.CursorInvalid()
        )


class RandomSale:
    """Staff and buyers in two halls of 30 seats. The totals are checked against the orders."""

    TICKETS = ("early", "late", "vip")

    def __init__(self, seed):
        self.random, self.shop = random.Random(seed), WiredShop(level=5)
        self.capacity = {"hall": 30, "annex": 30}
        self.uses = dict.fromkeys(self.TICKETS, ()) | {"regular": HALL}
        self.deducts = dict.fromkeys(self.capacity, False)
        create(self.shop, **{name: (30, {}) for name in self.capacity})
        create(self.shop, **{name: (999, {"uses": uses}) for name, uses in self.uses.items()})

    def orders(self):
        """All orders, as they are now."""
        return self.shop.ask(requests.ListOrders(0, 0, "linearizable")).orders

    def step(self):
        """One random request."""
        shop, choice = self.shop, self.random.choice
        names = self.random.sample([*self.uses, "annex"], choice((1, 2)))
        lines, hall = [(name, choice((1, 2, 3))) for name in names], choice([*self.capacity])
        old = choice(self.orders()[-8:] or [None])
        match choice(("buy", "buy", "settle", "replace", "uses", "deduct", "restock", "wait")):
            case "settle" if old:
                shop.ask(choice((confirm, cancel))(old.number))
            case "replace" if old:
                kept = [(n.item, max(1, n.quantity + choice((-1, 0, 0, 1)))) for n in old.lines]
                shop.ask(replacing(old.number, *choice((kept, kept, lines))))
            case "uses":
                name, options = choice(self.TICKETS), ((), ((hall, 1),), (("annex", 2), *HALL))
                self.uses[name] = choice(options)
                change(shop, **{name: {"uses": self.uses[name]}})
            case "deduct" if shop.state.level >= 6:
                self.deducts[hall] = choice((True, True, False))
                change(shop, **{hall: {"deduct_earlier_sales": self.deducts[hall]}})
            case "restock":
                units = choice((-2, 3))
                request = choice((edit(hall, restock=units), ChangeItem(hall, None, units, key())))
                self.capacity[hall] += 0 if hasattr(shop.operate(request), "reason") else units
            case "wait":
                shop.operate(edit(choice(self.TICKETS), price=choice((100, 100, 150))))
                shop.wait(700)
            case _:
                shop.ask(cart(*lines, hold_seconds=choice((0, 1, 1))))

    def check(self):
        """Every guest has a seat or is reported, and the reports agree with the orders."""
        live = {each.number: each for each in self.orders() if each.state not in RELEASED}
        ordered, sold, taken, revenue = Counter(), Counter(), Counter(), 0
        for event in self.shop.feed():
            if isinstance(event, OrderChange) and not event.previous and event.number in live:
                taken.update({(user, used): units for user, used, units in uses_of(event)})
        for order in live.values():
            for line in order.lines:
                ordered[line.item] += line.quantity
                sold[line.item] += line.quantity * (order.state == "confirmed")
                revenue += line.quantity * line.price * (order.state == "confirmed")
        for hall, capacity in self.capacity.items():
            needs = {
                name: dict(uses).get(hall, 0) * ordered[name] for name, uses in self.uses.items()
            }
            guests = ordered[hall] + sum(max(n, taken[name, hall]) for name, n in needs.items())
            free, uncounted, deducted = seats(self.shop, hall)
            assert free - uncounted == capacity - guests
            assert (free == max(0, capacity - guests)) if self.deducts[hall] else not deducted
        for name in self.uses:
            shown = figures(self.shop, name)
            assert shown.sold == sold[name]
            assert shown.taken == {used: n for (user, used), n in taken.items() if user == name}
        assert self.shop.ask(reports.ReadSales(0, 0, 0, ())).revenue == revenue


@pytest.mark.parametrize("seed", sampled(range(300), 2))
def test_free_seats_units_sold_and_revenue_match_the_orders_after_random_edits_and_orders(seed):
    """The sale begins at level 5. A download of two orders per page runs concurrently."""
    sale = RandomSale(seed)
    shop, query, expected, listed = sale.shop, None, (), []
    for _ in range(25):
        sale.step()
    shop.set_level(6)
    for _ in range(80):
        sale.check()
        if query is None:
            query, expected, listed = reports.ListOrdersAt(0, 2, "", 0, ""), sale.orders(), []
        page = shop.ask(query)
        listed += page.orders
        query = replace(query, after=len(listed), position=page.position, chain=page.chain)
        if not page.more:
            assert tuple(listed) == expected
            query = None
        sale.step()
    sale.check()
    rebuilt = catalog_from_baseline(shop.state.ledger, sells_within_stock=False)
    catch_up(rebuilt, shop.state.ledger, 6)
    assert rebuilt.inventory.rows() == restart(shop).inventory.rows()
    assert shop.order_state.totals_digest == shop.state.totals_digest
