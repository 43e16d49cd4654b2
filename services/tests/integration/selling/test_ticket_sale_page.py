"""Whatever buyers do on the example's page, they hold one cart and get the tickets they pay for."""

import copy
import gzip
import re
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from unittest import mock

import pytest
import stripe

from emporium import Client, StoreError
from emporium.testing import TemporaryStore
from tests.support.processes.ticket_shop import HOST, TicketShop
from tests.support.sampling import sampled

pytestmark = pytest.mark.full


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
        made.environment["HOLDS_PER_ADDRESS"] = "2"
        yield made


@pytest.fixture
def buyer(store, shop):
    """A visitor who has opened the page."""
    return Buyer(store, shop)


class Buyer:
    """A browser, and a new ticket type that costs 100 in a hall of four seats."""

    def __init__(self, store, shop):
        self.store, self.shop, self.item = store, shop, uuid.uuid4().hex
        self.hall = store.create_item(f"hall-{self.item}", title="Hall", price=0, capacity=4).item
        store.create_item(self.item, topic="tickets", price=100, stock=9, uses={self.hall: 1})
        self.app = shop.load("backend").app
        self.app.config["SERVER_NAME"] = shop.url.removeprefix("http://")
        shop.enter_context(mock.patch("offers.KEEP_SECONDS", 0))
        self.browser = self.app.test_client()
        self.reload("/")

    def other(self, address="127.0.0.1", **environ):
        """Another browser with the same form."""
        other = copy.copy(self)
        other.browser = self.app.test_client()
        other.browser.environ_base.update(environ, REMOTE_ADDR=address)
        return other

    def reload(self, path="/orders"):
        page = self.browser.get(path).text
        self.form = dict(re.findall(r'type="hidden" name="(\w+)" value="(\w*)"', page))
        assert self.form, page
        return page

    def send(self, quantity, path="/cart"):
        """Send the last loaded form, and return the response."""
        form = self.form | {self.item: quantity}
        response = self.browser.post(path, data=form)
        if response.status_code == 307:
            response = self.browser.post(response.location, data=form)
        return response

    def submit(self, quantity, path="/cart"):
        """Send the form and continue. Returns Stripe's session, or the shop's final status code."""
        if continues(response := self.send(quantity, path)):
            response = self.browser.get("/pay")
        self.response = response
        session_id = (response.location or "").rpartition("/")[2]
        return self.shop.stripe.sessions.get(session_id, response.status_code)

    def change(self, quantity):
        """Open the page that shows the hold, and submit its form."""
        self.reload()
        return self.submit(quantity)

    def holds(self):
        """Whether an order of one ticket leads to a payment page."""
        return isinstance(self.submit(1), dict)

    def orders(self):
        return [each for each in self.store.orders() if each.item == self.item]

    def outcome(self):
        """After reconciliation: the active orders, the open pages' amounts and the money kept."""
        errors = self.app.test_cli_runner().invoke(args="reconcile", catch_exceptions=False).stderr
        sessions = self.shop.stripe.sessions.values()
        assert not any(each["id"] in errors for each in sessions), errors
        paid = [each for each in sessions if each["payment_status"] == "paid"]
        return (
            [(each.state, each.quantity) for each in self.orders() if each.state != "cancelled"],
            [each["amount_total"] for each in sessions if each["status"] == "open"],
            sum(each["amount_total"] - sum(self.shop.refunds(each)) for each in paid),
        )


def states(page):
    """The states of the orders on a page."""
    return re.findall(r'data-state="(\w+)"', page)


def continues(response):
    """Whether the page shows a hold, and goes to the payment by itself."""
    return states(response.text) == ["held"] and "url=/pay" in response.headers.get("Refresh", "")


def before_ordering(action):
    """Run `action` between a request's reads and its order."""
    place = Client.place_order
    return mock.patch.object(Client, "place_order", lambda *a, **k: (action(), place(*a, **k))[1])


def test_seats_are_decided_without_stripe(buyer, shop):
    """A hold, its repetition, a change in the queue and a rejection need no request to Stripe."""
    with mock.patch.object(shop.stripe, "is_throttled", return_value=False) as calls:
        for quantity in 1, 2, 4:
            assert continues(buyer.send(quantity)) and continues(buyer.send(quantity))
            buyer.reload()
        assert buyer.other().send(1).status_code == 409
        assert "Refresh" not in buyer.browser.get("/orders").headers
    calls.assert_not_called()
    buyer.browser.get("/pay")
    assert buyer.outcome() == ([("held", 4)], [400], 0)


@pytest.mark.parametrize("quantity", [1, 4])
def test_a_first_form_survives_a_lost_response(buyer, store, quantity):
    """The repeated form shows the order's current state, even if it took the last seats."""
    for is_held in True, True, False:
        if not is_held:
            store.cancel(buyer.orders()[0].number)
        assert continues(buyer.send(quantity)) == is_held
        buyer.browser.delete_cookie("buyer", domain=HOST)
    assert len(buyer.orders()) == 1


def test_changes_in_the_queue_leave_one_payment_page(buyer):
    """The replaced cart cannot be paid while the buyer queues again."""
    first = buyer.submit(1)
    for quantity in 2, 3:
        buyer.reload()
        assert continues(buyer.send(quantity)) and first["status"] == "expired"
    buyer.change(4)
    assert buyer.outcome() == ([("held", 4)], [400], 0)


@pytest.mark.parametrize("path", ["/pay", "/waiting"])
def test_a_hold_outlasts_the_queue(buyer, shop, path):
    """While Stripe throttles or nginx's queue is full, a hold is renewed once near its end."""
    with mock.patch("carts.HOLD_SECONDS", 200):
        buyer.send(4)
    with mock.patch.object(shop.stripe, "RATE_LIMIT", 0):
        assert all(continues(buyer.browser.get(path)) for _ in range(3))
    first, renewed = buyer.orders()
    assert renewed.replaces == first.number
    shop.pay(buyer.submit(4))
    assert buyer.outcome() == ([("confirmed", 4)], [], 400)


def test_a_hold_with_a_payment_page_is_not_renewed_in_the_queue(buyer):
    """Its page may be paid."""
    with mock.patch("carts.HOLD_SECONDS", 200):
        buyer.submit(1)
    assert continues(buyer.browser.get("/waiting")) and len(buyer.orders()) == 1


def test_waiting_forms_delay_a_payment_but_never_stop_it(buyer):
    """The buyer passes through nginx's queue three times."""
    buyer.browser.environ_base["HTTP_X_REQUEST_START"] = str(time.time() - 1)
    with mock.patch("storefront.RUSH_SECONDS", 3600):
        assert continues(buyer.send(1))
    turns = ["/pay"]
    while (location := buyer.browser.get(turns[-1]).location).startswith("/pay"):
        turns.append(location)
    assert (len(turns), buyer.outcome()) == (3, ([("held", 1)], [100], 0))


def test_failures_of_stripe_keep_the_seats(buyer):
    """It has saved an error for both the hold and its renewal."""
    buyer.send(1)
    saved = stripe.APIError(http_status=500, headers={"Idempotent-Replayed": "true"})
    with mock.patch("billing.session_parameters", side_effect=saved):
        assert continues(buyer.browser.get("/pay"))
    buyer.browser.get("/pay")
    assert buyer.outcome() == ([("held", 1)], [100], 0)


def test_the_first_buyers_do_not_wait_for_the_feed(buyer):
    """In a large store, reading the store's id takes many pages."""
    with mock.patch.object(Client, "read_events", side_effect=AssertionError):
        assert buyer.submit(1)["status"] == "open"


def test_pages_do_not_wait_for_a_refresh_of_the_offers(buyer, shop, store):
    """Only a rejection waits, because the previous offers may predate the start of the sale."""
    reading, over, read = threading.Event(), threading.Event(), Client.availability
    eager = buyer.other()
    eager.item = store.create_item("new", topic="tickets", price=1, stock=1).item

    def stall(*arguments):
        reading.set()
        over.wait(60)
        return read(*arguments)

    with mock.patch.object(Client, "availability", stall), ThreadPoolExecutor() as pool:
        pool.submit(buyer.other().reload, "/")
        try:
            assert reading.wait(60)
            undecided = pool.submit(eager.send, 1)
            buyer.reload("/")
            receipt = buyer.browser.get(f"/paid?session={shop.pay(buyer.submit(1))['id']}")
        finally:
            over.set()
    assert states(receipt.text) == ["confirmed"] and continues(undecided.result())


def test_a_shared_limit_is_stated_once(buyer, store):
    """A limit of 7 seats allows seven single tickets or three pairs."""
    store.change(buyer.hall, restock=20, limit_per_customer=7)
    store.create_item("pair", topic="tickets", price=1, stock=9, uses={buyer.hall: 2})
    assert len(re.findall(r"(?i)limit\D{1,9}[37]\b", buyer.reload("/"))) == 1
    offered = dict(re.findall(r'(?s)<select name="(\w+)".*?(\d+)</option>\s*</sel', buyer.reload()))
    assert (offered[buyer.item], offered["pair"]) == ("7", "3")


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
    assert (buyer.submit(11), buyer.orders()) == (409, [])


@pytest.mark.parametrize("quantities", [(2, 2), (1, 2)])
def test_concurrent_tabs_hold_one_cart(buyer, quantities):
    """Both requests find no hold before either orders."""
    buyer.browser.post("/cart", data={buyer.item: 1})
    with before_ordering(threading.Barrier(2, timeout=60).wait), ThreadPoolExecutor() as pool:
        list(pool.map(buyer.submit, quantities))
    (order,) = buyer.orders()
    assert buyer.outcome() == ([("held", order.quantity)], [order.total], 0)


def test_a_rejection_does_not_block_the_next_attempt(buyer, store):
    """That holds even if the rejection's cookie is lost."""
    buyer.browser.post("/cart", data={buyer.item: 1})
    store.change(buyer.hall, restock=1, limit_per_customer=4)
    buyer.submit(5)
    cookie = buyer.browser.get_cookie("buyer", HOST)
    assert [buyer.submit(5), buyer.submit(5)] == [303, 303]
    buyer.browser.set_cookie("buyer", cookie.value, domain=HOST)
    store.change(buyer.hall, limit_per_customer=5)
    assert buyer.submit(5)["amount_total"] == 500


def test_a_cart_changes_in_a_full_hall(buyer, monkeypatch):
    """A rejected or late change keeps the hold and its page, and a release ends both."""
    buyer.submit(4)
    assert f'name="{buyer.item}"' in buyer.reload()
    assert f'name="{buyer.item}"' not in buyer.app.test_client().get("/").text
    session = buyer.submit(3)
    assert [buyer.change(each) for each in (5, 0, -1, "x")] == [303] * 4
    first = datetime.fromisoformat(buyer.orders()[0].committed_at).timestamp()
    monkeypatch.setattr("carts.time", lambda: first + 600)
    assert [buyer.change(2), buyer.change(3)] == [303, session]
    assert buyer.outcome() == ([("held", 3)], [300], 0)
    buyer.reload()
    buyer.submit(0, "/release")
    assert buyer.outcome() == ([], [], 0)


def test_a_payment_during_a_change_is_refunded(buyer, shop):
    """The old cart's payment never counts for the new cart."""
    old = buyer.submit(1)
    with before_ordering(lambda: shop.pay(old)):
        new = buyer.change(4)
    assert buyer.outcome() == ([("held", 4)], [400], 0)
    shop.pay(new)
    assert buyer.outcome() == ([("confirmed", 4)], [], 400)


def test_the_payment_page_takes_no_debit(buyer, shop):
    """It would outlast the hold, and the buyer would order again."""
    path = f"/pay/{buyer.submit(1)['id']}"
    response = shop.stripe.app.test_client().post(path, data={"action": "pay_by_debit"})
    assert response.status_code == 400


@pytest.fixture
def debit(buyer, shop):
    """The session of two seats with a pending debit, in a shop that also accepts debits."""
    session = buyer.submit(2)
    session["allowed_payment_method_types"].append("sepa_debit")
    return shop.pay(session, "pay_by_debit")


def notify(buyer, session):
    """Deliver the session's latest event to the webhook."""

    def post(*_, body, headers):
        response = buyer.app.test_client().post("/webhook", data=body, headers=headers)
        return mock.Mock(status=response.status_code)

    with mock.patch.object(buyer.shop.stripe.http, "request", post):
        assert buyer.shop.deliver(buyer.shop.event_of(session)) == 200


@pytest.mark.parametrize(
    ("end", "outcome"),
    [("debit_succeeds", ([("confirmed", 2)], [], 200)), ("debit_fails", ([], [], 0))],
)
def test_only_its_result_ends_a_hold_with_a_pending_debit(buyer, shop, debit, end, outcome):
    """Each button keeps the hold, and tells the buyer why."""
    notify(buyer, debit)
    assert states(buyer.browser.get(f"/paid?session={debit['id']}").text) == ["held"]
    assert 'role="alert"' not in buyer.reload()
    for press in (
        lambda: buyer.send(0, "/release"),
        lambda: buyer.browser.get("/pay"),
        lambda: buyer.send(1),
    ):
        page = buyer.reload(press().location)
        assert states(page) == ["held"] and page.count('role="alert"') == 1
    notify(buyer, shop.pay(debit, end))
    assert buyer.outcome() == outcome


@pytest.mark.parametrize(
    ("end", "kept"), sampled([("debit_fails", []), ("debit_succeeds", ["confirmed"])])
)
def test_no_checkout_starts_while_a_debit_is_pending(buyer, shop, emporium_store, debit, end, kept):
    """Its hold has expired, and no webhook brings the result."""
    emporium_store.expire_hold(buyer.orders()[0].number)
    assert "<select" not in buyer.browser.get("/orders").text
    assert not buyer.holds() and len(buyer.orders()) == 1
    shop.pay(debit, end)
    buyer.reload()
    assert buyer.holds()
    assert [each.state for each in buyer.orders()] == ["expired", *kept, "held"]


def test_no_checkout_starts_while_stripe_cannot_tell_what_is_paid(buyer, shop, store):
    """The buyer still sees the order."""
    session = shop.pay(buyer.submit(1))
    store.cancel(buyer.orders()[0].number)
    with mock.patch.object(shop.stripe, "RATE_LIMIT", 0):
        page = buyer.browser.get("/orders").text
        assert states(page) == ["cancelled"] and 'role="alert"' in page and "<select" not in page
        assert (buyer.submit(1), len(buyer.orders())) == (503, 1)
    assert buyer.holds() and shop.refunds(session) == [100]


def test_a_payment_is_found_after_stripe_has_forgotten_its_key(buyer, shop, store):
    """A day has passed, and the buyer has signed in with a browser that knows no session."""
    shop.pay(buyer.submit(1))
    store.cancel(buyer.orders()[0].number)
    shop.stripe.saved.clear()
    with buyer.browser.session_transaction() as cookie:
        del cookie["sessions"]
    with mock.patch("billing.time", return_value=time.time() + 10**6):
        assert states(buyer.reload()) == ["refunded"]


def test_a_release_confirms_nothing_if_stripe_keeps_the_page_open(buyer):
    """The buyer may still pay on that page, so the hold stays."""
    buyer.submit(2)
    buyer.reload()
    rejection = stripe.InvalidRequestError("The session cannot expire now.", None)
    with mock.patch("stripe.checkout.SessionService.expire", side_effect=rejection):
        buyer.send(0, "/release")
    assert buyer.outcome() == ([("held", 2)], [200], 0)


def test_a_release_after_the_payment_confirms_the_order(buyer, shop):
    """No webhook has arrived."""
    session = buyer.submit(2)
    buyer.reload()
    shop.pay(session)
    page = buyer.reload(buyer.send(0, "/release").location)
    assert states(page) == ["confirmed"] and 'role="alert"' not in page


def test_only_a_form_that_showed_the_hold_replaces_it(buyer):
    """The public page shows no hold, and an old tab shows an earlier hold."""
    buyer.submit(2)
    for quantity in 1, 3:
        held = buyer.outcome()
        assert buyer.submit(quantity) == 303 and buyer.outcome() == held
        page = buyer.reload(buyer.response.location)
        assert 'role="alert"' in page and f"<option selected>{quantity}" in page
        assert buyer.submit(quantity)["amount_total"] == 100 * quantity


def test_a_free_ticket_is_neither_offered_nor_sold(buyer, shop, store, caplog):
    """That includes a hand-made form and the JSON route. The next start reports the ticket."""
    free = store.create_item(uuid.uuid4().hex, topic="tickets", price=0, stock=9).item
    assert free not in buyer.reload("/")
    buyer.form |= {free: "1", f"_price_{free}": "0"}
    assert [buyer.submit(0), buyer.submit(1)] == [409, 409]
    secret = {"Authorization": f"Bearer {shop.environment['CHECKOUT_SECRET']}"}
    response = buyer.browser.post("/checkout/a", data={"customer": "a", free: 1}, headers=secret)
    assert (response.status_code, store.lookup(free).stock) == (400, 9)
    shop.load("backend")
    assert free in caplog.text


@pytest.mark.parametrize("price", ["0", None])
def test_a_ticket_that_has_just_become_free_is_not_held(buyer, store, price):
    """The shop still has the previous offers."""
    buyer.form = {f"_price_{buyer.item}": price}
    store.change(buyer.item, price=0)
    with mock.patch("offers.KEEP_SECONDS", 3600):
        buyer.submit(1)
    assert buyer.orders() == []


def test_an_order_without_a_total_gets_no_payment_page(buyer, shop, store):
    """Its price has become 0 during the request, and no payment would ever confirm it."""
    secret = {"Authorization": f"Bearer {shop.environment['CHECKOUT_SECRET']}"}
    with before_ordering(lambda: store.change(buyer.item, price=0)):
        form = {"customer": buyer.item, buyer.item: 1}
        assert buyer.browser.post("/checkout/a", data=form, headers=secret).status_code == 409
    assert buyer.outcome() == ([], [], 0)


def test_the_fake_completes_a_session_without_a_total_like_stripe(shop):
    """There is no payment, so there is no payment intent either."""
    line = {
        "[quantity]": 1,
        "[price_data][currency]": "eur",
        "[price_data][unit_amount]": 0,
        "[price_data][product_data][name]": "Speaker",
    }
    form = {f"line_items[0]{name}": value for name, value in line.items()}
    form |= {"managed_payments[enabled]": "false", "success_url": shop.url}
    created = shop.call_stripe("/v1/checkout/sessions", **form).json
    session = shop.event_of(shop.pay(created))["data"]["object"]
    assert (session["payment_status"], session["payment_intent"]) == ("no_payment_required", None)


def test_the_webhook_reads_no_large_body(buyer):
    """It must read a body before it can check the signature."""
    assert buyer.browser.post("/webhook", data=bytes(2**20 + 1)).status_code == 413


def test_a_hold_that_staff_reduce_gets_a_new_page(buyer, shop, store):
    """The buyer sees the change first."""
    session = buyer.submit(3)
    store.place_order({buyer.item: 2}, hold_seconds=600, replaces=buyer.orders()[0].number)
    assert (buyer.submit(2), session["status"]) == (303, "expired")
    notify(buyer, session)
    shop.pay(buyer.change(2))
    assert buyer.outcome() == ([("confirmed", 2)], [], 200) and not shop.stripe.refunds


def test_a_buyer_pays_only_the_price_that_the_form_showed(buyer, store):
    """A held ticket type keeps its price."""
    store.change(buyer.item, price=777)
    for price in 100, -1, 10**30:
        buyer.form[f"_price_{buyer.item}"] = price
        assert (buyer.submit(2), buyer.orders()) == (303, [])
    buyer.reload()
    assert buyer.submit(2)["amount_total"] == 2 * 777
    store.change(buyer.item, price=555)
    assert "5.55" not in buyer.reload()
    assert buyer.submit(1)["amount_total"] == 777


@pytest.mark.parametrize("allowed", sampled(range(4), 2))
def test_a_change_resumes_after_any_throttled_call(buyer, shop, allowed):
    """A crash before that call leaves the same state."""
    buyer.submit(1)
    with mock.patch.object(shop.stripe, "is_throttled", side_effect=[False] * allowed + [True] * 9):
        assert buyer.change(2) == 503
    buyer.change(3)
    assert buyer.outcome() == ([("held", 3)], [300], 0)


def test_long_throttling_keeps_the_seats(buyer, shop, monkeypatch):
    """The browser retries by itself, and the page works without Stripe."""
    with mock.patch.object(shop.stripe, "RATE_LIMIT", 0):
        assert buyer.submit(2) == 503
        assert buyer.browser.get("/pay").headers["Refresh"]
        assert 'data-state="held"' in buyer.reload()
    now = int(datetime.fromisoformat(buyer.orders()[0].committed_at).timestamp())
    monkeypatch.setattr("billing.timestamp", mock.Mock(side_effect=[now - 301, now]))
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


def test_nobody_else_acts_as_the_buyer(buyer, shop):
    """Other sites can neither send the forms nor overwrite the cookie."""
    buyer.submit(1)
    assert buyer.orders()[0].request_id not in buyer.reload() + repr(shop.stripe.saved)
    form = buyer.form | {buyer.item: 2}
    foreign = [{"Sec-Fetch-Site": each} for each in ("cross-site", "same-site")]
    for headers in (*foreign, {"Origin": "null"}, {"Origin": shop.url + "0"}):
        for browser in buyer.browser, buyer.other().browser:
            for path in "/cart", "/release":
                response = browser.post(path, data=form, headers=headers)
                assert (response.status_code, response.headers.get("Set-Cookie")) == (403, None)
    assert buyer.outcome() == ([("held", 1)], [100], 0)
    buyer.browser.post("/release", data=form, headers={"Origin": shop.url})
    assert buyer.outcome() == ([], [], 0)


def test_the_page_lists_every_ticket_type(buyer, store):
    """Titles are escaped, and the hall is not for sale."""
    store.create_items(
        [
            {"item": f"n{n}", "title": "<xmp>", "topic": "tickets", "price": 1, "stock": 1}
            for n in range(51)
        ]
    )
    page = buyer.reload()
    assert all(f'name="n{n}"' in page for n in range(51))
    assert "<xmp>" not in page and buyer.hall not in page
    buyer.form[buyer.hall] = "1"
    assert (buyer.submit(1), store.lookup(buyer.hall).stock) == (409, 4)


def test_only_announced_tickets_are_offered(buyer, store):
    """A ticket stays on offer when a bundle uses it."""
    store.create_item("secret", topic="tickets", price=1, stock=1, on_sale=False)
    store.create_item("speaker", price=1, stock=1)
    store.create_item("cap", topic="tickets", price=1, stock=1)
    store.create_item("pack", topic="tickets", price=1, stock=1, uses={"cap": 1})
    page = buyer.reload("/")
    assert 'name="cap"' in page and "secret" not in page and "speaker" not in page
    buyer.submit(1)
    buyer.form["speaker"] = "1"
    assert (buyer.submit(1), store.lookup("speaker").stock) == (303, 1)


def test_only_the_public_page_is_cacheable(buyer):
    """It is the same for a buyer with an order and a pending message."""
    session, _ = buyer.submit(1), buyer.submit(0)
    public = buyer.browser.get(f"/?{buyer.item}=1", headers={"Accept-Encoding": "gzip"})
    pages = gzip.decompress(public.data).decode(), buyer.other().reload("/")
    assert len({re.sub(r'data-now="\d+"', "", each) for each in pages}) == 1
    assert public.headers["Cache-Control"] == "public, max-age=1"
    assert public.headers["Vary"] == "Accept-Encoding" and "Set-Cookie" not in public.headers
    paths = "/orders", "/pay", f"/paid?session={session['id']}", "/cart", "/missing"
    private = [buyer.response, *map(buyer.browser.get, paths)]
    with mock.patch.object(Client, "availability", side_effect=StoreError("unavailable")):
        private.append(buyer.browser.get("/"))
    assert {each.headers["Cache-Control"] for each in private} == {"no-store"}


def test_two_first_forms_name_one_buyer(buyer):
    """The second tab's cookie arrives after the first tab has ordered."""
    late = buyer.other().browser.post("/cart", data={buyer.item: 1}).headers["Set-Cookie"]
    session = buyer.submit(1)
    buyer.browser.delete_cookie("buyer", domain=HOST)  # as if that response were still in flight
    buyer.browser.set_cookie(*late.partition(";")[0].split("="), domain=HOST)
    assert buyer.submit(1) is session


def test_a_browser_without_cookies_orders_nothing(buyer):
    """It gets an error instead of endless redirects."""
    buyer.browser = buyer.app.test_client(use_cookies=False)
    assert (buyer.submit(1), buyer.orders()) == (403, [])


def test_a_rejection_keeps_the_selection(buyer, store):
    """A new visitor who is too late gets no cookie, and causes no write."""
    store.change(buyer.item, price=200)
    assert buyer.submit(3) == 303
    assert "<option selected>3" in buyer.reload(buyer.response.location)
    buyer.submit(2)
    late = buyer.other()
    assert late.submit(3) == 409 and "Set-Cookie" not in late.response.headers
    assert "<option selected>2" in late.response.text


def test_a_returning_buyer_confirms_a_further_order(buyer, shop, store):
    """The public form may be an old tab. An order that staff cancel stays visible."""
    buyer.browser.get(f"/paid?session={shop.pay(buyer.submit(1))['id']}")
    buyer.reload("/")
    assert not buyer.holds()
    assert states(buyer.reload(buyer.response.location)) == ["confirmed"]
    assert buyer.holds()
    store.cancel(buyer.orders()[0].number)
    assert states(buyer.reload()) == ["held", "refunded"]


def test_another_host_name_redirects_without_a_cookie(buyer, shop):
    """Stripe returns to SHOP_URL, so the cookie must belong to its host."""
    for method, path, target in ("GET", "/", "/"), ("POST", "/cart", "/"), ("GET", "/paid?a", ""):
        response = buyer.browser.open(path, "http://localhost", method=method)
        assert response.location == shop.url + (target or path)
        assert "Set-Cookie" not in response.headers


def test_the_return_shows_the_order_without_a_cookie_or_without_stripe(buyer, shop):
    """The address gives no access to the buyer's other orders."""
    path, other = f"/paid?session={shop.pay(buyer.submit(1))['id']}", buyer.other()
    assert states(other.browser.get(path).text) == ["confirmed"]
    assert states(other.reload()) == []
    with mock.patch.object(shop.stripe, "RATE_LIMIT", 0):
        for _ in "the return", "a bookmark":
            assert states(buyer.browser.get(path, follow_redirects=True).text) == ["confirmed"]
        assert other.browser.get(path).status_code == 503
    for unknown in "cs_test_0", "..", "é", "":
        assert other.browser.get(f"/paid?session={unknown}").location == "/orders"


@pytest.mark.parametrize("state", ["confirmed", "refunded"])
def test_the_return_settles_a_late_payment(buyer, shop, emporium_store, monkeypatch, state):
    """No webhook has arrived."""
    monkeypatch.setattr("carts.HOLD_SECONDS", 60)
    session = buyer.submit(4)
    emporium_store.expire_hold(buyer.orders()[0].number)
    if state == "refunded":
        assert buyer.other().holds()
    page = buyer.browser.get(f"/paid?session={shop.pay(session)['id']}").text
    assert states(page) == states(buyer.reload()) == [state]
    assert shop.refunds(session) == [400] * (state == "refunded")


@pytest.mark.parametrize("end", sampled(["payment", "release", "expiry", "lost file"]))
def test_an_address_has_few_open_holds(buyer, shop, emporium_store, monkeypatch, tmp_path, end):
    """A buyer at the limit can still change the cart."""
    first, second, third = (buyer.other() for _ in range(3))
    assert first.holds() and second.holds() and not third.holds()
    monkeypatch.setattr("carts.HOLD_SECONDS", 60)
    session = first.change(2)
    assert not third.holds()
    if end == "payment":
        first.browser.get(f"/paid?session={shop.pay(session)['id']}")
    elif end == "release":
        first.reload()
        first.submit(0, "/release")
    elif end == "expiry":
        emporium_store.expire_hold(buyer.orders()[-1].number)
    else:
        (tmp_path / "holds").unlink()
    assert third.holds()


@pytest.mark.parametrize(
    ("same", "different"),
    [
        (["2001:db8::1", "2001:db8::2", "2001:db8::f:0:0:1"], "2001:db8:0:1::1"),
        (["192.0.2.1", "::ffff:192.0.2.1", "192.0.2.1"], "::ffff:192.0.2.2"),
    ],
)
def test_addresses_are_grouped(buyer, same, different):
    """A visitor's own X-Forwarded-For has no effect."""
    addresses = enumerate([*same, different])
    buyers = [buyer.other(each, HTTP_X_FORWARDED_FOR=f"192.0.2.9{n}") for n, each in addresses]
    assert [each.holds() for each in buyers] == [True, True, False, True]


def test_orders_in_flight_count_for_their_address(buyer):
    """The store does not list them yet."""
    results = []
    with before_ordering(lambda: results.append(buyer.other().holds())):
        assert buyer.holds()
    assert results == [False, True]


@pytest.mark.parametrize("peer", sampled(["", "127.0.0.1", "10.0.0.1"], 2))
def test_buyers_do_not_share_the_limit_of_a_proxy(buyer, monkeypatch, caplog, peer):
    """The log reports the missing setting."""
    monkeypatch.setattr("admission.IS_LOCAL", False)
    assert all(buyer.other(peer).holds() for _ in range(3))
    assert "X-Forwarded-For" in caplog.text


def test_a_challenge_is_checked_once_before_a_hold(buyer):
    """A challenge's token is usually valid only once."""
    with mock.patch("storefront.passes_challenge", side_effect=[False, True]):
        assert not buyer.holds() and not buyer.orders()
        assert buyer.holds()


def test_a_form_with_a_lower_price_does_not_lead_to_a_higher_payment(buyer):
    """The public page shows today's price, while the hold keeps its own."""
    buyer.submit(1)
    for price, is_payable in (99, False), (100, True), (101, True):
        form = {buyer.item: 1, f"_price_{buyer.item}": price}
        assert continues(buyer.browser.post("/cart", data=form)) == is_payable


def test_a_form_that_the_proxy_has_given_up_holds_nothing(buyer):
    """Its buyer may have left, and a hold would block the seats."""
    request = {"data": {buyer.item: 1}, "headers": {"X-Request-Start": "1000.5"}}
    buyer.browser.post("/cart", data=request["data"])
    assert (buyer.browser.post("/cart", **request).status_code, buyer.orders()) == (503, [])


def test_buyers_keep_their_orders_when_the_clock_steps_back(buyer):
    """Their cookies are then dated in the future."""
    assert buyer.holds()
    for _, _, name in list(buyer.browser._cookies):
        if name != "buyer":  # the others expire soon
            buyer.browser.delete_cookie(name, domain=HOST)
    with mock.patch("time.time", return_value=time.time() - 3600):
        assert states(buyer.reload()) == ["held"]


def test_an_address_regains_its_slots_after_the_clock_steps_back(buyer, store):
    """It may have two holds."""
    with mock.patch("admission.time", return_value=time.time() + 3600):
        assert buyer.holds() and buyer.other().holds()
    for order in buyer.orders():
        store.cancel(order.number, order.request_id)
    assert buyer.other().holds()
