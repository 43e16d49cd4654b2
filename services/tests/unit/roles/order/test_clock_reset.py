"""Orders, idempotency keys and reports across a reset of cluster time (PROTOCOL 3.3)."""

import pytest

from emporium.admin.inspect.order_history import OrderHistory
from emporium.admin.recovery.catalog_catch_up import catalog_from_baseline, catch_up
from emporium.core.contracts.messages import shop_requests as requests
from emporium.core.contracts.messages.catalog_requests import ChangeItem, TakeFenced
from emporium.core.contracts.messages.clock import ResetClock, ShiftClock
from emporium.core.contracts.messages.events import OrderChange
from emporium.core.contracts.messages.offers import ReadOffers
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.contracts.messages.reports import ListOrdersAt, ReadSales
from emporium.core.contracts.rules.extended import batch_of, editing, with_order_values
from emporium.core.replication import wire
from emporium.lab.checkers.shop import check
from emporium.lab.checkers.shop_model import ShopModel
from emporium.roles.catalog.items.restocker import RestockPlan
from emporium.roles.order.service import RECORD_PAUSE_MS
from tests.simulation.clients.shop_recorder import events_of
from tests.support.in_memory.restarts import restarted
from tests.support.in_memory.wired_shop import WiredShop, cart, confirm, key

DAY = 86_400_000
RESET = ResetClock(dry_run=False)


@pytest.fixture(params=[-365 * DAY, 2 * DAY], ids=["back", "forward"])
def step(request):
    """How far the wall clocks are ahead of cluster time."""
    return request.param


def shop_with(step, **options):
    """A shop that needs a reset."""
    shop = WiredShop(**options)
    shop.catalog.context.wall_ahead_ms = step
    return shop


def wall(shop):
    """The right time."""
    return shop.catalog.context.wall_clocks()[0]


def test_a_clock_reset_opens_and_closes_sale_windows_and_a_dry_run_only_reports_them(step):
    shop = shop_with(step)
    for item, time in (("a", wall(shop)), ("b", wall(shop) - step)):
        window = {"sale_starts_at": time - 9_000, "sale_ends_at": time + 9_000}
        edit = editing(requests.ItemEdit(item), window)
        shop.operate(batch_of(requests.EditItems(key(), (edit,))))
    rejected = shop.ask(early := cart(("a", 1)))
    digest, preview = shop.state.digest(), shop.operate(ResetClock(dry_run=True))
    assert shop.state.digest() == digest
    assert (preview.opening, preview.closing) == (("a",), ("b",))
    assert shop.operate(RESET) == preview
    assert shop.operate(ReadOffers(("a",))).stamp == wall(shop) == preview.before + step
    assert shop.ask(cart(("a", 1))).order.stamp == wall(shop)
    assert shop.ask(cart(("b", 1))).reason == rejected.reason == requests.NOT_ON_SALE
    assert shop.ask(early) == rejected


def test_concurrent_and_repeated_clock_resets_move_the_time_once(step):
    """Only the first reset writes a ledger row."""
    shop = shop_with(step)
    rows = shop.state.ledger.length
    reports = [*shop.race(RESET, RESET, to=shop.catalog), shop.operate(RESET)]
    assert [each.after - each.before for each in reports] == [step, 0, 0]
    assert (shop.state.ledger.length, shop.state.cluster_time) == (rows + 1, wall(shop))


def test_holds_keep_their_remaining_time_after_a_clock_reset(step):
    """Lists, retries and exports show the moved deadline. An expired hold keeps its deadline."""
    shop = shop_with(step)
    carts = [cart(("a", 1), hold_seconds=seconds) for seconds in (1, 60, 60, 60)]
    placed = [shop.ask(each).order.expires_at for each in carts]
    moved = [placed[0], *(each + step for each in placed[1:])]
    shop.wait(10_000)
    before = shop.ask(ListOrdersAt(0, 0, "", 0, ""))

    def expect_moved():
        listed = shop.ask(requests.ListOrders(0, 0, "linearizable")).orders
        retried = [shop.ask(each).order for each in carts]
        (exported,) = OrderHistory(restarted(shop.state).ledger, print).pages()
        for orders in (listed, retried, exported):
            assert [each.expires_at for each in orders[:2]] == moved[:2]

    assert shop.operate(RESET).open_holds == 3
    expect_moved()
    assert shop.ask(ListOrdersAt(0, 0, "", before.position, before.chain)) == before
    shop.wait(49_999)
    assert shop.ask(confirm(3)).order.expires_at == moved[2]
    shop.ask(with_order_values(cart(("a", 1), hold_seconds=1), {"replaces": 4}))
    assert shop.states() == ["expired", "held", "confirmed", "cancelled", "held"]
    shop.wait(1)
    assert shop.states()[1::3] == ["expired", "held"]
    shop.catalog.context.wall_ahead_ms = DAY
    shop.operate(RESET)
    expect_moved()
    ended = {
        n.number: n.expires_at for n in shop.feed() if isinstance(n, OrderChange) and n.previous
    }
    assert ended == dict(enumerate(moved, 1))
    shop.wait(999)
    assert shop.states()[4] == "expired"


def test_idempotency_keys_last_24_hours_across_a_clock_reset(step):
    """The test covers the keys of rejections and of item changes."""
    shop = shop_with(step)
    rejected = shop.ask(order := cart(("b", 2)))
    shop.operate(restock := ChangeItem(item="b", price=None, restock=1, request_id=key()))
    shop.operate(RESET)
    shop.wait(DAY - 1)
    shop.ask(cart(("a", 1)))
    shop.operate(restock)
    assert (shop.ask(order), shop.units("b")) == (rejected, (2, 0))
    shop.wait(1)
    shop.ask(cart(("a", 1)))
    assert not shop.state.refusals
    assert not shop.state.outcomes


@pytest.mark.parametrize(("left_ms", "fact"), [(-1, TakeFenced), (1, requests.OrderResult)])
def test_a_clock_reset_does_not_change_whether_an_order_request_in_flight_is_late(
    step, left_ms, fact
):
    """The request's command was also stamped before the reset."""
    shop = shop_with(step)
    state, stamp = shop.state, shop.catalog.context.clock
    sender = (state.order_group, state.order_epoch)
    attempt = requests.SubmitOrder(1, cart(("a", 1)), *sender, stamp + left_ms)
    shop.operate(RESET)
    outcome = state.apply(99, wire.encode(requests.OrderCommand(attempt, stamp - 5)))
    assert isinstance(outcome.fact, fact)
    assert state.cluster_time == wall(shop)


@pytest.mark.parametrize("recorded", [True, False])
def test_after_a_clock_reset_a_retry_is_marked_as_repeated_and_a_new_purchase_is_not(
    step, recorded
):
    """The order leader may learn of the reset together with the sale."""
    shop = shop_with(step)
    shop.lost = () if recorded else (object,)
    shop.operate(RESET)
    shop.wait(RECORD_PAUSE_MS)
    shop.lost = (object,)
    old, new = (Purchase("a", 1, "buy", key(), forwarded=False) for _ in range(2))
    plain = requests.PlaceOrder(old.request_id, (requests.CartLine("a", 1),))
    shop.state.ordering.place(shop.catalog.context.applied, wall(shop), plain, "")
    shop.wait(RECORD_PAUSE_MS)
    shop.lost = ()
    shop.race(old, new)
    shop.wait(600)
    assert [shop.replies[each].repeated for each in (0, 1)] == [True, False]


def test_a_clock_reset_survives_a_restart_and_a_rebuild_from_the_ledger(step):
    """The automatic restock also continues after the reset."""
    shop = shop_with(step, level=RESET.min_level, restock=RestockPlan(1, 7, 500))
    shop.ask(cart(("a", 1), hold_seconds=60))
    shop.operate(RESET)
    shop.ask(cart(("a", 1), hold_seconds=60))
    shop.ask(cart(("b", 1)))
    shop.wait(500)
    assert shop.units("b") == (7, 0)
    rebuilt = catalog_from_baseline(shop.state.ledger, sells_within_stock=False)
    catch_up(rebuilt, shop.state.ledger, 3)
    for state in (restarted(shop.state), rebuilt):
        assert (state.cluster_time, state.stamp) == (wall(shop), shop.state.stamp)
        assert (state.holds.digest, state.level) == (shop.state.holds.digest, RESET.min_level)


def test_the_sales_report_has_no_sales_in_the_future_after_a_clock_reset(step):
    shop = shop_with(step)
    shop.ask(cart(("a", 1)))
    shop.operate(RESET)
    shop.wait(10_000)
    shop.ask(cart(("a", 2)))
    points = shop.ask(ReadSales(wall(shop), 60, 0, ())).series.points
    assert [units for units, _ in points if units] == [1] * (step < 0) + [2]


def test_the_history_checker_accepts_a_clock_reset_only_in_events_from_before_the_checked_run(step):
    """Scenarios replay the store's whole feed."""
    shop, model = shop_with(step), ShopModel()
    for _ in range(2):
        shop.ask(cart(("a", 1), hold_seconds=1))
    shop.operate(RESET)
    shop.ask(confirm(1))
    shop.wait(1_000)
    events = [n for entry in shop.ask(requests.ReadFeed(0, "")).entries for n in events_of(entry)]
    assert not check([], events).passed
    model.untimed = len(events)
    assert check([], events, model=model).passed


def test_a_clock_reset_is_neither_applied_nor_decoded_at_feature_level_6():
    """A release of that level could not read the reset's ledger row."""
    shop = shop_with(DAY, level=6)
    digest = shop.state.digest()
    shop.operate(RESET)
    assert shop.state.digest() == digest
    with pytest.raises(wire.Unsupported):
        shop.state.decode(wire.encode(ShiftClock(0, DAY)))
