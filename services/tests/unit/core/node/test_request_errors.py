"""A bug in a handler fails its request, unless the handler has changed something."""

from pkgutil import resolve_name

import pytest

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.contracts.messages.reports import ReadSales
from emporium.core.ops import errors
from tests.support.in_memory.wired_shop import WiredShop, cart, edit


@pytest.fixture
def store():
    """Both leaders."""
    wired = WiredShop()
    wired.catalog.context.expects_bugs = wired.orders.context.expects_bugs = True
    return wired


@pytest.fixture
def inject(monkeypatch):
    """Makes a function raise after any call that mentions item `b`."""

    def bug(name, error=KeyError):
        original = resolve_name(f"emporium.{name}")

        def faulty(*arguments, **named):
            result = original(*arguments, **named)
            if "'b'" in repr(arguments):
                raise error
            return result

        monkeypatch.setattr(f"emporium.{name}", faulty)

    return bug


def failed(reply):
    """Whether a client gets HTTP 500."""
    return errors.of_failure(reply).status == 500


@pytest.mark.parametrize(
    "order",
    [cart(("b", 1)), Purchase(request_id="x", item="b", quantity=1, side="buy", forwarded=False)],
)
@pytest.mark.parametrize(
    "name",
    [
        "roles.order.service.OrderService._lines",
        "roles.catalog.orders.ordering.Ordering.lines_of",
    ],
)
def test_only_one_order_of_a_batch_fails(store, inject, monkeypatch, name, order):
    """Its key stays unused."""
    inject(name)
    first, unlucky, last = store.race(cart(("a", 1)), order, cart(("a", 1)))
    assert (first.order.number, failed(unlucky), last.order.number) == (1, True, 2)
    assert store.units("b") == (1, 0)
    monkeypatch.undo()
    store.ask(order)
    assert store.units("b") == (0, 0)


def test_a_failed_prefetch_is_left_to_the_requests(store, inject):
    """The shared lookup is only an optimization."""
    inject("roles.catalog.state_machine.CatalogState.prefetch")
    assert store.ask(cart(("b", 1))).order.number == 1


def test_a_failed_large_write_gives_up_its_turn(store, inject):
    """Otherwise the second write would wait forever."""
    inject("roles.catalog.state_machine.CatalogState.known")
    edits = tuple(shop.ItemEdit(item, price=1) for item in ("b", *map(str, range(200))))
    for _ in range(2):
        assert failed(store.operate(shop.EditItems("large", edits)))


def test_a_failed_report_counts_no_order_twice(store, inject, monkeypatch):
    """The tally outlives the request."""
    store.race(cart(("a", 1)), cart(("b", 1)))
    inject("core.ledger.sales_tally.SalesTally._count_order")
    query = ReadSales(now=0, last_s=60, utc_offset_s=0, items=())
    assert failed(store.ask(query))
    monkeypatch.undo()
    assert store.ask(query).units == 2


@pytest.mark.parametrize(
    ("name", "error"),
    [
        ("roles.order.submissions.Submissions._attempt", KeyError),
        ("roles.catalog.orders.attempts.Attempts._reported", KeyError),
        ("roles.catalog.state_machine.CatalogState.known", errors.Corrupt),
    ],
)
def test_an_error_after_a_change_or_of_the_disk_stops_the_replica(store, inject, name, error):
    """The error reaches the driver."""
    inject(name, error)
    with pytest.raises(error):
        store.ask(cart(("b", 1)))


def test_an_error_after_a_proposal_stops_the_replica(store, inject):
    """The handler need not declare this change."""
    inject("roles.catalog.service.HeldReply")
    with pytest.raises(KeyError):
        store.operate(edit("b", price=1))
