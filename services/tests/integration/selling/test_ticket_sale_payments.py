"""The example's payments survive Stripe's failures, deployments, restores and a second store."""

import json
import sqlite3
import subprocess
import sys
import time
from contextlib import closing, contextmanager
from unittest import mock

import pytest
import requests
from stripe import WebhookSignature

from emporium import Line
from emporium.client.orders import order_from
from emporium.local.ports import free_base
from emporium.testing import TemporaryStore
from emporium_tools.releases import checkout
from tests.integration.upgrades.test_upgraded_sale import running
from tests.support.in_process import run_here
from tests.support.processes.ticket_shop import EXAMPLES, HOST, TicketShop, tickets
from tests.support.sampling import sampled
from tests.support.tools import installed
from tests.support.waiting import eventually

MOCK_API_VERSION = "2026-09-30.endive"  # that of STRIPE_MOCK_VERSION in the Makefile
pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]


class Shop(TicketShop):
    """The backend runs in this process too."""

    def deploy(self, directory=EXAMPLES, **settings):
        self.app = self.load("backend", directory, **settings).app
        self.carts, self.billing = sys.modules["carts"], sys.modules["billing"]
        self.stripe.http = mock.Mock(request=self._webhook)
        if directory == EXAMPLES:
            self.enter_context(mock.patch("offers.KEEP_SECONDS", 0))
        return self

    def _webhook(self, *_, body, headers):
        return mock.Mock(status=self.post("/webhook", body, **headers)[0])

    def post(self, path, data, **headers):
        headers.setdefault("Authorization", f"Bearer {self.environment['CHECKOUT_SECRET']}")
        response = self.app.test_client().post(path, data=data, headers=headers)
        return response.status_code, response.json

    def staff(self, *arguments):
        return self.app.test_cli_runner().invoke(args=arguments, catch_exceptions=False).exit_code

    def notify(self, session):
        return self.deliver(self.event_of(session))

    def cart(self, customer="web:ada"):
        """The buyer's cart, with a hold."""
        store = self.carts.store
        self.carts.Cart(customer, store.orders(customer=customer)).place([Line("seat", 1)], 0)
        return self.carts.Cart(customer, store.orders(customer=customer))

    def page(self, customer="web:ada"):
        """The session that Pay now finds in a browser that remembers none."""
        cart = self.carts.Cart(customer, self.carts.store.orders(customer=customer))
        cart.settle(paying=True)
        cart.open_page()
        return cart.current.session

    def throttled(self):
        return mock.patch.object(self.stripe, "RATE_LIMIT", 0)

    @contextmanager
    def failing_once(self):
        """Stripe answers the next creation with a 500, which it saves."""

        def fail(*_, **__):
            self.stripe.new = new
            self.stripe.fail("Unknown error.", 500, "api_error")

        new, self.stripe.new = self.stripe.new, fail
        yield
        assert self.stripe.new is new


def stocked(store):
    """Add the ticket."""
    store.create_item("seat", title="Gala", topic="tickets", price=100, stock=500)
    return store


@pytest.fixture(autouse=True)
def _direct(monkeypatch):
    monkeypatch.setenv("no_proxy", HOST)
    monkeypatch.setattr("stripe.HTTPClient.INITIAL_DELAY", 0)


@pytest.fixture
def store(emporium_store):
    """The staff's client."""
    return stocked(emporium_store.client)


@pytest.fixture
def shop(emporium_store, store, tmp_path):  # noqa: ARG001
    """The backend and the fake."""
    with Shop(emporium_store, tmp_path) as made:
        yield made.deploy()


def states(store):
    """The states of all orders."""
    return [each.state for each in store.orders()]


def test_the_json_route_needs_its_secret_and_sells_one_topic(store, shop):
    """An item that a pack uses stays on sale."""
    store.create_item("pack", price=1, stock=1, uses={"seat": 1})
    assert shop.checkout("ada", pack=1) == "unknown_item"
    assert shop.checkout("ada", seat=1)["status"] == "open"
    assert shop.post("/checkout/a", {"customer": "web:ada", "seat": 1})[0] == 400
    for secret, sent in ("s", ""), ("s", "Bearer é"), ("", "Bearer "), ("", ""):
        shop.deploy(CHECKOUT_SECRET=secret)
        assert shop.post("/checkout/a", {"customer": "b", "seat": 1}, Authorization=sent)[0] == 403
    assert states(store) == ["held"]


def test_a_payment_keeps_its_seats_while_stripe_throttles(emporium_store, store, shop):
    """A refunded payment revives no expired hold. If its hold was open, `reconcile` reports it."""
    names = ("late", "plain", "reduced", "refunded")
    paid = [shop.pay(shop.checkout(name, seat=2)) for name in names]
    emporium_store.expire_hold(store.place_order({"seat": 2}, hold_seconds=9, replaces=1).number)
    store.place_order({"seat": 1}, hold_seconds=600, replaces=3)
    for session in paid[0], paid[3]:
        shop.call_stripe("/v1/refunds", payment_intent=session["payment_intent"])
    with shop.throttled():
        assert list(map(shop.notify, paid)) == [503, 200, 503, 200]
    assert [tickets(store, name) for name in names[:3]] == [{}, {"seat": 2}, {"seat": 1}]
    assert list(map(shop.notify, paid * 2)) == [200] * 8
    assert (shop.staff("reconcile"), shop.staff("refund", paid[3]["id"])) == (1, 0)
    assert [tickets(store, name) for name in names] == [{}, {"seat": 2}, {"seat": 1}, {}]
    assert list(map(shop.refunds, paid)) == [[200], [], [100], [200]]


def test_a_page_that_stripe_opens_during_a_call_off_is_closed(store, shop):
    """The feed has the cancellation before Stripe has a page that could be closed."""
    create = shop.stripe.new

    def cancel_first(prefix, kind, **fields):
        if kind == "checkout.session":
            store.cancel(store.orders()[-1].number)
        return create(prefix, kind, **fields)

    with mock.patch.object(shop.stripe, "new", cancel_first):
        cart = shop.cart()
        cart.settle(paying=True)
        assert not cart.hold
        assert shop.checkout("bob", seat=1) == "not_payable"
    assert [each["status"] for each in shop.stripe.sessions.values()] == ["expired"] * 2


def test_a_refund_that_stripe_rejects_is_shown_and_blocks_no_page(store, shop):
    """The webhook and `reconcile` still report it."""
    shop.cart()
    session = shop.pay(shop.stripe.sessions[shop.page().id])
    assert shop.notify(session) == 200
    store.cancel(1)
    browser, url = shop.app.test_client(), shop.environment["SHOP_URL"]
    with browser.session_transaction(base_url=url) as cookie:
        cookie["customer"] = "web:ada"
    rejecting = {"create_refund": lambda: shop.stripe.fail("The charge is disputed.")}
    with mock.patch.dict(shop.stripe.app.view_functions, rejecting):
        paths = "/orders", f"/paid?session={session['id']}"
        pages = [browser.get(path, url).text for path in paths]
        assert all('class="row owed"' in each for each in pages)
        assert 'action="/cart"' in pages[0]
        assert (shop.notify(session), shop.staff("reconcile")) == (503, 1)
    assert 'class="row owed"' not in browser.get("/orders", url).text
    assert shop.refunds(session) == [100]


def test_a_saved_error_blocks_no_buyer(store, shop):
    """The expiry of a session behind the error leaves the renewed hold alone."""
    with shop.failing_once():
        shop.cart()
        assert shop.page().status == "open"
    with shop.failing_once():
        shop.cart("web:bob").release()
    with shop.failing_once():
        assert shop.checkout("cy", seat=1) == "not_payable"
    assert states(store) == ["cancelled", "held", "cancelled", "cancelled"]

    shop.cart("web:di")
    hidden = shop.page("web:di")
    key, (sent, *_) = shop.stripe.saved.popitem()
    shop.stripe.saved[key] = sent, b'{"error": {"type": "api_error"}}', 500
    assert shop.page("web:di").id != hidden.id
    shop.call_stripe(f"/v1/checkout/sessions/{hidden.id}/expire")
    assert shop.notify(hidden) == 200
    assert states(store)[4:] == ["cancelled", "held"]


def test_a_refund_gets_a_new_key_only_if_it_cannot_be_made_twice(shop):
    """Otherwise it is reported until Stripe forgets the key."""
    full, half = (shop.pay(shop.checkout(name, seat=2)) for name in "ab")
    with shop.failing_once():
        assert shop.staff("refund", full["id"]) == 0
    with shop.failing_once():
        assert shop.staff("refund", half["id"], "--keep", "seat", "1") == 1
    assert (shop.staff("reconcile"), shop.refunds(half)) == (1, [])
    shop.stripe.saved.clear()
    assert (shop.staff("reconcile"), shop.refunds(full), shop.refunds(half)) == (0, [200], [100])


def test_a_session_survives_a_new_title(store, shop):
    """The buyer returns with the session's id."""
    cart = shop.cart()
    session = shop.page()
    store.change("seat", title="Ball")
    assert shop.page().id == session.id
    browser, path = shop.stripe.app.test_client(), f"/pay/{session.id}"
    assert "Gala" in browser.get(path).text
    response = browser.post(path, data={"action": "pay_by_card"})
    assert response.location == f"{shop.url}/paid?session={session.id}"
    cart.release()
    assert states(store) == ["confirmed"]


def test_reconcile_reads_settled_payments_in_pages(store, shop):
    """That includes refunded payments."""
    for n in range(101):
        shop.pay(shop.checkout(f"c{n}", seat=1))
    store.cancel(1)
    assert shop.staff("reconcile") == 0
    with mock.patch.object(shop.stripe, "is_throttled", return_value=False) as calls:
        assert shop.staff("reconcile") == 0
    assert (calls.call_count, states(store).count("confirmed")) == (3, 100)


def test_a_refund_leaves_transferred_tickets_alone(store, shop):
    """Once staff take them back, the money goes to the payer."""
    session = shop.pay(shop.checkout("ada", seat=2))
    assert shop.notify(session) == 200
    given = store.place_order({"seat": 2}, "bob", replaces=1)
    for keep in (), ("--keep", "seat", "1"):
        assert shop.staff("refund", session["id"], *keep) == 1
    assert (shop.staff("reconcile"), tickets(store, "bob")) == (0, {"seat": 2})
    store.cancel(given.number)
    assert (shop.staff("refund", session["id"]), shop.refunds(session)) == (0, [200])


def test_release_holds_leaves_a_hold_of_another_program(store, shop):
    shop.checkout("bob", seat=1)
    assert shop.carts.store.place_order({"seat": 1}, customer="box office", hold_seconds=900)
    assert shop.staff("release-holds") == 0
    assert states(store) == ["cancelled", "held"]


def test_release_holds_reads_no_sold_order(store, shop):
    """Its work depends on the holds, and not on the size of the sale."""
    assert shop.notify(shop.pay(shop.checkout("ada", seat=1))) == 200
    shop.checkout("bob", seat=1)
    with mock.patch("emporium.client._operations.order_from", wraps=order_from) as decoded:
        assert shop.staff("release-holds") == 0
    assert {each.args[0]["number"] for each in decoded.mock_calls} == {2}
    assert states(store) == ["confirmed", "cancelled"]


@pytest.mark.parametrize("command", ["reconcile", "release-holds"])
def test_an_order_without_a_payment_page_is_read_once(store, shop, command):
    """Staff may have issued thousands of free tickets, or held as many seats."""
    store.create_item("guest", price=0, stock=9, on_sale=True)
    store.place_order({"guest": 1}).unwrap()
    store.place_order({"seat": 1}, "press", 60).unwrap()
    with mock.patch("emporium.Client.order") as read_again:
        assert shop.staff(command) == 0
    assert not read_again.mock_calls


def test_a_cancellation_costs_the_consumer_no_scan(store, shop):
    """SQLite takes fewer steps than there are guests."""
    store.cancel(store.place_order({"seat": 1}).number)
    *_, cancellation = store.events()
    consumer, steps = shop.load("consumer"), []
    with closing(sqlite3.connect(":memory:")) as db:
        db.executescript(consumer.SCHEMA)
        db.executemany("INSERT INTO guests (number) VALUES (?)", zip(range(1000)))
        db.set_progress_handler(lambda: steps.append(1), 1)
        consumer.apply(db, cancellation)
    assert 0 < len(steps) < 1000


def test_only_unpaid_holds_are_released(store, shop):
    """One buyer pays after the command has listed the sessions."""
    racing, paid, debit, _ = (shop.checkout(name, seat=1) for name in "abcd")
    shop.pay(paid)
    shop.pay(debit, "pay_by_debit")
    shop.cart("web:paid")
    shop.pay(shop.page("web:paid"))
    shop.cart("web:without-session")
    store.place_order({"seat": 1}, "box-office", 600)
    assert shop.deploy(KEY_SECRET="mistyped", KEY_SECRET_AFTER="99").staff("release-holds") == 1
    with shop.throttled():
        assert shop.deploy().staff("release-holds") == 1
    assert states(store) == ["held"] * 7

    def pay_and_close(session, close=shop.billing.close):
        if session.id == racing["id"]:
            shop.pay(racing)
        return close(session)

    with mock.patch("billing.close", pay_and_close):
        assert [shop.staff("release-holds") for _ in range(2)] == [0, 0]
    assert states(store)[:4] == ["confirmed", "confirmed", "held", "cancelled"]
    assert states(store)[4:] == ["confirmed", "cancelled", "held"]
    assert "open" not in [each["status"] for each in shop.stripe.sessions.values()]


@pytest.mark.parametrize("release", sampled(["583c7883", "a25a3e3a", "5ca4d97d"], full=1))
def test_payments_survive_a_deployment_and_stay_with_their_store(store, shop, release):
    """In the second store, the same buyers get the same order numbers and keys."""
    shop.deploy(checkout(release) / "docs/ticket_sale")
    settled, unreported, unpaid = (shop.checkout(name, seat=2) for name in "abc")
    assert shop.notify(shop.pay(settled)) == 200
    shop.pay(unreported)
    shop.deploy()
    assert shop.checkout("c", seat=2) is unpaid
    old = [settled, unreported, shop.pay(unpaid), shop.pay(shop.checkout("d", seat=2))]
    assert shop.staff("refund", settled["id"], "--keep", "seat", "1") == 0
    assert shop.staff("reconcile") == 0
    assert [tickets(store, name)["seat"] for name in "abcd"] == [1, 2, 2, 2]

    # A session of 0.4.0 has its order's time only to the second.
    eventually(lambda: time.time() > old[-1]["created"] + 1, "the next second")
    with TemporaryStore() as second:
        shop.deploy(FRONTENDS=second.url, SELL_TOKEN=second.sell_token)
        assert shop.staff("reconcile") == 0
        stocked(second.client)
        new = [shop.checkout(name, seat=2) for name in "abcd"]
        assert shop.checkout("a", seat=2) is new[0]
        assert list(map(shop.notify, old)) == [200] * 4
        assert (shop.staff("reconcile"), shop.staff("refund", settled["id"])) == (0, 1)
        assert states(second.client) == ["held"] * 4
        assert [shop.notify(shop.pay(each)) for each in new] == [200] * 4
        assert states(second.client) == ["confirmed"] * 4
    assert (shop.deploy().staff("reconcile"), len(shop.stripe.refunds)) == (0, 1)


def test_a_restored_store_keeps_its_payments(tmp_path, request):
    """A lost order's payment is reported, and does not confirm an order with its number and key."""
    files = (str(tmp_path / "backup"), "--data", str(tmp_path / "data"))
    with running(tmp_path) as (cluster, store):
        stocked(store)
        shop = Shop.replicated(cluster, tmp_path).deploy()
        request.addfinalizer(shop.close)
        _, refunded = (shop.pay(shop.checkout(name, seat=1)) for name in "ab")
        run_here("backup", *files)
        lost = shop.pay(shop.checkout("c", seat=1))
        assert shop.staff("refund", refunded["id"]) == 0
    run_here("restore", *files, "--yes")
    with running(tmp_path) as (cluster, store):
        shop.deploy(FRONTENDS=cluster.frontends()[0])
        assert shop.checkout("c", seat=1) is not lost
        assert (shop.notify(refunded), shop.notify(lost), shop.staff("reconcile")) == (200, 503, 1)
        assert (shop.staff("refund", refunded["id"]), shop.refunds(refunded)) == (0, [100])
        assert states(store) == ["confirmed", "cancelled", "held"]


def test_a_thin_event_is_told_from_a_forged_event(shop):
    """It lacks the session, so the operator must register the webhook again."""
    body = json.dumps({"object": "v2.core.event", "type": "v1.checkout.session.completed"})
    for secret, is_signed in (shop.environment["WEBHOOK_SECRET"], True), ("guess", False):
        signature = WebhookSignature.generate_signature_header(body, secret)
        status, response = shop.post("/webhook", body, **{"Stripe-Signature": signature})
        assert (status, "snapshot" in str(response)) == (400, is_signed)


@pytest.mark.release
def test_stripe_mock_accepts_every_call(store, shop):
    """It keeps no state, so it gets a copy of each request to the fake. Its API version may be
    older than the library's, because the versions of one named release are compatible."""
    port, calls, releases = free_base(HOST, [0, 1]), [], set()
    addresses = ["-http-addr", f"{HOST}:{port}", "-https-addr", f"{HOST}:{port + 1}"]
    server = subprocess.Popen(
        [installed("stripe") / "stripe-mock", "-strict-version-check", *addresses]
    )
    shop.enter_context(server)
    shop.callback(server.kill)

    @shop.stripe.app.before_request
    def record():
        if (sent := shop.stripe.request).path.startswith("/v1/"):
            url = f"http://{HOST}:{port}{sent.full_path}"
            releases.add(sent.headers["Stripe-Version"].partition(".")[2])
            headers = dict(sent.headers) | {"Stripe-Version": MOCK_API_VERSION}
            call = {"method": sent.method, "url": url, "headers": headers}
            calls.append((sent.endpoint, call | {"data": sent.get_data()}))

    shop.cart()
    paid = shop.pay(shop.checkout("ada", seat=1))
    shop.pay(shop.checkout("bob", seat=1), "pay_by_debit")
    shop.page()
    store.change("seat", title="Ball")
    shop.page()
    sys.modules["watcher"].close_pages("")
    for words in ["refund", paid["id"]], ["reconcile"], ["release-holds"]:
        assert shop.staff(*words) == 0
    routes = shop.stripe.app.url_map.iter_rules()
    assert dict(calls).keys() == {each.endpoint for each in routes if "/v1/" in each.rule}
    assert releases == {MOCK_API_VERSION.partition(".")[2]}
    eventually(lambda: shop.listens(port), "stripe-mock listens")
    for _, call in calls:
        response = requests.request(**call, timeout=60)
        assert response.status_code == 200, (call, response.text)
    assert requests.request(**calls[0][1] | {"data": "typo=1"}, timeout=60).status_code == 400


def test_another_key_secret_stops_the_start(shop):
    """The backend could not confirm or refund the earlier orders."""
    shop.cart()
    with pytest.raises(SystemExit, match="KEY_SECRET"):
        shop.deploy(KEY_SECRET="new")
    shop.deploy(KEY_SECRET="new", KEY_SECRET_AFTER="1").cart("web:bob")
    with pytest.raises(SystemExit, match="WEBHOOK_SECRET"):
        shop.deploy(WEBHOOK_SECRET="")


def test_only_a_session_id_is_sent_to_stripe(shop):
    """Stripe's library leaves an empty id and dots in the path."""
    with mock.patch.object(shop.billing.payments.checkout.sessions, "retrieve") as retrieve:
        for text in ("", ".", "..", "cs_1/line_items"):
            assert shop.staff("refund", text) == 1
    retrieve.assert_not_called()
