"""Whatever buyers do on the example's page, they hold one cart and get the tickets they pay for."""

import re
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from unittest import mock

import pytest

from emporium import Client, StoreError
from emporium.testing import TemporaryStore
from tests.support.ticket_shop import TicketShop

pytestmark = pytest.mark.acceptance


@pytest.fixture(scope="module")
def emporium_store():
    """One shop for all tests."""
    with TemporaryStore() as made:
        yield made


@pytest.fixture
def store(emporium_store):
    """The staff's client."""
    return emporium_store.client


@pytest.fixture
def shop(emporium_store, tmp_path, monkeypatch):
    """The fake of Stripe."""
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with TicketShop(emporium_store, tmp_path) as made:
        yield made


@pytest.fixture
def buyer(store, shop):
    """A visitor who has opened the page."""
    return Buyer(store, shop)


class Buyer:
    """A browser, and a new ticket type that costs 100 in a hall of four seats."""

    def __init__(self, store, shop):
        self.store, self.shop, self.item = store, shop, uuid.uuid4().hex
        self.hall = store.create_item(f"hall-{self.item}", price=0, capacity=4).item
        store.create_item(self.item, price=100, stock=9, uses={self.hall: 1})
        self.app = shop.load("backend").app
        self.browser = self.app.test_client()
        self.reload()

    def reload(self):
        page = self.browser.get("/").text
        self.form = dict(re.findall(r'type="hidden" name="(\w+)" value="(\w*)"', page))
        assert self.form, page
        return page

    def submit(self, quantity, path="/cart"):
        """Send the last loaded form. Returns Stripe's session, or the shop's final status code."""
        form = self.form | {self.item: quantity}
        response = self.browser.post(path, data=form)
        if response.status_code == 307:
            response = self.browser.post(path, data=form)
        if response.location == "/pay":
            response = self.browser.get("/pay")
        session_id = (response.location or "").rpartition("/")[2]
        return self.shop.stripe.sessions.get(session_id, response.status_code)

    def orders(self):
        return [each for each in self.store.orders() if each.item == self.item]

    def outcome(self):
        """After reconciliation: the active orders, the open pages' amounts and the money kept."""
        report = self.app.test_cli_runner().invoke(args="reconcile", catch_exceptions=False).output
        assert "remains paid" not in report and "not settled" not in report
        sessions = self.shop.stripe.sessions.values()
        paid = [each for each in sessions if each["payment_status"] == "paid"]
        return (
            [(each.state, each.quantity) for each in self.orders() if each.state != "cancelled"],
            [each["amount_total"] for each in sessions if each["status"] == "open"],
            sum(each["amount_total"] - sum(self.shop.refunds(each)) for each in paid),
        )


def before_ordering(action):
    """Run `action` between a request's reads and its order."""
    place = Client.place_order
    return mock.patch.object(Client, "place_order", lambda *a, **k: (action(), place(*a, **k))[1])


def test_a_repeated_form_orders_once(buyer, shop):
    """Only a form that was loaded after the payment buys more tickets."""
    session, old_form = buyer.submit(2), buyer.form
    assert buyer.submit(2) is session
    shop.pay(session)
    for quantity in 1, 2, 1:
        assert buyer.submit(quantity) == 303
        assert buyer.outcome() == ([("confirmed", 2)], [], 200)
    buyer.reload()
    buyer.submit(2)
    assert buyer.outcome() == ([("confirmed", 2), ("held", 2)], [200], 200)
    buyer.form = old_form
    assert buyer.submit(1) == 303
    assert buyer.outcome() == ([("confirmed", 2), ("held", 2)], [200], 200)


def test_a_deployment_keeps_a_paid_hold(buyer, shop, monkeypatch):
    """Stripe rejects the session's key once the parameters have changed."""
    shop.pay(buyer.submit(2))
    monkeypatch.setattr("billing.SHOP_URL", "http://127.0.0.1:1")
    buyer.browser.get("/paid")
    assert buyer.outcome() == ([("confirmed", 2)], [], 200)


def test_an_edited_form_gets_no_larger_quantity(buyer, store):
    """The page's maximum also applies without a customer limit."""
    for item in (buyer.item, buyer.hall):
        store.change(item, restock=99)
    assert (buyer.submit(11), buyer.orders()) == (303, [])


@pytest.mark.parametrize("quantities", [(2, 2), (1, 2)])
def test_concurrent_tabs_hold_one_cart(buyer, quantities):
    """Both requests find no hold before either orders."""
    with before_ordering(threading.Barrier(2, timeout=60).wait), ThreadPoolExecutor() as pool:
        list(pool.map(buyer.submit, quantities))
    (order,) = buyer.orders()
    assert buyer.outcome() == ([("held", order.quantity)], [order.total], 0)


def test_a_rejection_does_not_block_the_next_attempt(buyer, store):
    """That holds even if the rejection's cookie is lost."""
    buyer.submit(5)
    cookie = buyer.browser.get_cookie("buyer")
    assert [buyer.submit(5), buyer.submit(5)] == [303, 303]
    buyer.browser.set_cookie("buyer", cookie.value)
    store.change(buyer.hall, restock=1)
    assert buyer.submit(5)["amount_total"] == 500


def test_a_cart_changes_in_a_full_hall(buyer, monkeypatch):
    """A rejected or late change keeps the hold and its page, and a release ends both."""
    buyer.submit(4)
    assert f'name="{buyer.item}"' in buyer.reload()
    assert f'name="{buyer.item}"' not in buyer.app.test_client().get("/").text
    session = buyer.submit(3)
    assert [buyer.submit(each) for each in (5, 0, -1, "x")] == [303] * 4
    first = datetime.fromisoformat(buyer.orders()[0].committed_at).timestamp()
    monkeypatch.setattr("carts.time", lambda: first + 600)
    assert [buyer.submit(2), buyer.submit(3)] == [303, session]
    assert buyer.outcome() == ([("held", 3)], [300], 0)
    buyer.reload()
    buyer.submit(0, "/release")
    assert buyer.outcome() == ([], [], 0)


def test_a_payment_during_a_change_is_refunded(buyer, shop):
    """The old cart's payment never counts for the new cart."""
    old = buyer.submit(1)
    with before_ordering(lambda: shop.pay(old)):
        new = buyer.submit(4)
    assert buyer.outcome() == ([("held", 4)], [400], 0)
    shop.pay(new)
    assert buyer.outcome() == ([("confirmed", 4)], [], 400)


def test_the_payment_page_takes_no_debit(buyer, shop):
    """It would outlast the hold, and the buyer would order again."""
    path = f"/pay/{buyer.submit(1)['id']}"
    response = shop.stripe.app.test_client().post(path, data={"action": "pay_by_debit"})
    assert response.status_code == 400


def test_a_hold_that_staff_reduce_keeps_its_page(buyer, shop, store):
    """The buyer gets the difference back."""
    session = buyer.submit(3)
    store.place_order({buyer.item: 2}, hold_seconds=600, replaces=buyer.orders()[0].number)
    assert buyer.submit(2) is session
    shop.pay(session)
    assert buyer.outcome() == ([("confirmed", 2)], [], 200)


def test_a_buyer_pays_only_the_price_that_the_form_showed(buyer, store):
    """A held ticket type keeps its price."""
    store.change(buyer.item, price=777)
    assert (buyer.submit(2), buyer.orders()) == (303, [])
    buyer.reload()
    assert buyer.submit(2)["amount_total"] == 2 * 777
    store.change(buyer.item, price=555)
    assert "5.55" not in buyer.reload()
    assert buyer.submit(1)["amount_total"] == 777


@pytest.mark.parametrize("allowed", range(5))
def test_a_change_resumes_after_any_throttled_call(buyer, shop, allowed):
    """A crash before that call leaves the same state."""
    buyer.submit(1)
    with mock.patch.object(shop.stripe, "is_throttled", side_effect=[False] * allowed + [True]):
        assert buyer.submit(2) == 503
    buyer.submit(3)
    assert buyer.outcome() == ([("held", 3)], [300], 0)


def test_long_throttling_keeps_the_seats(buyer, shop, monkeypatch):
    """The browser retries by itself, and the page works without Stripe."""
    with mock.patch.object(shop.stripe, "RATE_LIMIT", 0):
        assert buyer.submit(2) == 503
        assert buyer.browser.get("/pay").headers["Refresh"]
        assert 'data-state="held"' in buyer.reload()
    now = int(datetime.fromisoformat(buyer.orders()[0].committed_at).timestamp())
    monkeypatch.setattr("billing.timestamp", mock.Mock(side_effect=[now - 301, now - 301, now]))
    assert buyer.submit(2)["status"] == "open"
    assert buyer.outcome() == ([("held", 2)], [200], 0)


def test_a_cart_that_stripe_rejects_is_released(buyer, shop, monkeypatch):
    """The buyer is told."""
    monkeypatch.setattr(shop.stripe, "MIN_SESSION_S", shop.stripe.MAX_SESSION_S)
    assert buyer.submit(2) == 303
    assert 'role="alert"' in buyer.reload()
    assert buyer.outcome() == ([], [], 0)


def test_an_outage_keeps_the_form(buyer):
    """A visitor who has never ordered does not need the order group."""
    with mock.patch.object(Client, "orders", side_effect=StoreError("unavailable")):
        buyer.reload()
        form = buyer.form | {buyer.item: "2"}
        assert buyer.submit(2) == 503
        response = buyer.browser.post("/cart", data=form)
    assert response.status_code == 503
    assert dict(re.findall(r'name="(\w+)" value="(\w*)"', response.text)) == form


def test_nobody_else_acts_as_the_buyer(buyer):
    """A cross-site post, which has no cookie, also must not overwrite the cookie."""
    buyer.submit(1)
    other, cart = buyer.app.test_client(), {buyer.item: 2}
    response = other.post("/cart", data=buyer.form | cart)
    assert (response.status_code, response.headers.get("Set-Cookie")) == (403, None)
    assert buyer.browser.post("/cart", data=cart | {"_token": "é"}).status_code == 403
    named = cart | {"customer": buyer.orders()[0].customer}
    assert other.post("/checkout/a", data=named).status_code == 400
    assert buyer.orders()[0].request_id not in buyer.reload() + repr(buyer.shop.stripe.saved)
    assert buyer.outcome() == ([("held", 1)], [100], 0)


def test_the_page_lists_every_ticket_type(buyer, store):
    """Titles are escaped, and the hall is not for sale."""
    store.create_items(
        [{"item": f"n{n}", "title": "<xmp>", "price": 1, "stock": 1} for n in range(51)]
    )
    page = buyer.reload()
    assert all(f'name="n{n}"' in page for n in range(51))
    assert "<xmp>" not in page and buyer.hall not in page
    buyer.form[buyer.hall] = "1"
    assert (buyer.submit(1), store.lookup(buyer.hall).stock) == (303, 4)
