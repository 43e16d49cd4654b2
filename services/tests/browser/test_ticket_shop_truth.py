"""The example shop's pages tell a buyer the truth about their tickets and their money."""

import re
import threading
import uuid
from contextlib import closing

import pytest

from emporium.testing import TemporaryStore
from tests.browser.browsing import PHONE, picture, violations
from tests.browser.staff.staff import TOO_WIDE
from tests.support.processes.ticket_shop import HOST, TicketShop, call_off
from tests.support.waiting import eventually

PRICES = {"Saturday": 3000, "Sunday": 2000, "Stream": 500}


@pytest.fixture(scope="module")
def emporium_store():
    """One store for all tests."""
    with TemporaryStore() as made:
        yield made


@pytest.fixture
def sale(emporium_store, browser, tmp_path, monkeypatch):
    """A running shop, and a buyer's phone."""
    monkeypatch.setenv("no_proxy", HOST)
    with TicketShop(emporium_store, tmp_path) as shop:
        yield Sale(emporium_store, shop, browser)


class Sale:
    """Three new tickets with a limit of four each. No webhook arrives unless a test delivers it."""

    def __init__(self, temporary, shop, browser):
        self.temporary, self.store, self.shop = temporary, temporary.client, shop
        self.browser = browser
        self.page = self.new_page()
        topic = uuid.uuid4().hex
        self.items = {title: uuid.uuid4().hex for title in PRICES}
        for title, item in self.items.items():
            fields = {"topic": topic, "price": PRICES[title], "limit_per_customer": 4}
            self.store.create_item(item, title=title, capacity=6, **fields)
        shop.environment |= {"TOPIC": topic, "HOLD_SECONDS": "600"}
        shop.start()

    def new_page(self, **options):
        """A tab in a new browser."""
        context = self.browser.chromium.new_context(viewport=PHONE, **options)
        return self.shop.enter_context(closing(context)).new_page()

    def open(self, path="/"):
        self.page.goto(self.shop.url + path)

    def choose(self, **cart):
        for title, quantity in cart.items():
            self.page.get_by_label(title).select_option(str(quantity))
        self.page.get_by_role("button", name="Check out").click()

    def hold(self, **cart):
        """Go to the payment page, and return its session."""
        self.open()
        self.choose(**cart)
        return self.session()

    def session(self):
        self.page.wait_for_url("**/pay/cs_*")
        return self.shop.stripe.sessions[self.page.url.rpartition("/")[2]]

    def pay(self):
        """Pay, and return the receipt's address."""
        self.page.get_by_text("pay by card").click()
        self.page.wait_for_selector("[data-state=confirmed]")
        return self.page.url

    def order(self):
        """The newest order."""
        return self.store.orders(item=self.items.values())[-1]

    def card(self, name, state, page=None):
        """The only order on the page, which must be accessible and fit the phone."""
        page = page or self.page
        (card := page.locator("[data-state]")).wait_for()
        picture(page, f"buyer-{name}", whole=True)
        assert card.get_attribute("data-state") == state
        assert page.evaluate(TOO_WIDE) + violations(page) == []
        return card

    def options(self, title):
        return self.page.get_by_label(title).locator("option").all_inner_texts()


def amounts(card, kind):
    """The amounts of a card's `paid` or `refund` rows."""
    rows = card.locator(f".{kind}").all_inner_texts()
    return [int(re.sub(r"\D", "", each)) for each in rows]


@pytest.mark.parametrize("state", ["confirmed", "refunded"])
def test_a_payment_during_an_outage_is_found(sale, state):
    """The hold expires before the backend returns, and the webhook's retry has not come yet."""
    session = sale.hold(Saturday=4)
    sale.shop.stop()
    with sale.page.expect_event("requestfailed"):
        sale.page.get_by_text("pay by card").click(no_wait_after=True)
    sale.temporary.expire_hold(sale.order().number)
    if state == "refunded":
        sale.store.place_order({sale.items["Saturday"]: 4}, "faster").unwrap()
    sale.shop.start()
    sale.page = sale.page.context.new_page()
    sale.open("/orders")
    card = sale.card(f"late-{state}", state)
    assert amounts(card, "paid") == [12000]
    assert amounts(card, "refund") == sale.shop.refunds(session) == [12000] * (state == "refunded")


def test_a_day_that_is_called_off_is_not_charged(sale):
    """Pay now shows the reason first."""
    first = sale.hold(Saturday=1, Sunday=1)
    sale.open("/orders")
    call_off(sale.store, sale.items["Saturday"])
    sale.page.get_by_role("link", name="Pay now").click()
    sale.page.wait_for_load_state()
    assert sale.page.url.startswith(sale.shop.url)
    reason = sale.card("called-off-hold", "held").locator(".change").inner_text()
    assert "Saturday" in reason and "on sale" in reason
    sale.page.get_by_role("link", name="Pay now").click()
    assert (sale.session()["amount_total"], first["status"]) == (2000, "expired")
    sale.pay()
    assert not sale.shop.stripe.refunds


def test_a_paid_order_names_the_day_that_is_off_and_its_refund(sale):
    """The receipt and the list of orders agree."""
    session, receipt = sale.hold(Saturday=1, Sunday=1), sale.pay()
    call_off(sale.store, sale.items["Saturday"])
    for url in receipt, sale.shop.url + "/orders":
        sale.page.goto(url)
        card = sale.card("called-off-paid", "confirmed")
        assert (amounts(card, "paid"), amounts(card, "refund")) == ([5000], [3000])
        assert "Saturday" in card.locator(".change").inner_text()
    assert sale.shop.refunds(session) == [3000]


def test_a_former_holder_sees_the_transfer_and_their_money(sale):
    """The new holder's order and its later changes stay private."""
    _, receipt = sale.hold(Saturday=2), sale.pay()
    sold = sale.order()
    given = sale.store.place_order(sold.lines, "friend", replaces=sold.number)
    swapped = sale.store.place_order({sale.items["Sunday"]: 2}, replaces=given.number)
    for url in receipt, sale.shop.url + "/orders":
        sale.page.goto(url)
        card = sale.card("transferred", "transferred")
        assert (amounts(card, "paid"), amounts(card, "refund")) == ([6000], [2000])
        text = card.inner_text()
        assert not re.search(rf"(?i)friend|Sunday|order ({given.number}|{swapped.number})\b", text)


def test_each_refund_is_shown_in_any_browser(sale):
    """The buyer has two refunded payments, one of them refunded in two parts."""
    first, receipt = sale.hold(Saturday=1, Sunday=1), sale.pay()
    assert sale.shop.staff("refund", first["id"], "--keep", sale.items["Sunday"], "1") == 0
    assert sale.shop.staff("refund", first["id"]) == 0
    second, _ = sale.hold(Stream=1), sale.pay()
    assert sale.shop.staff("refund", second["id"]) == 0
    sale.open("/orders")
    assert amounts(sale.page.locator("[data-state=refunded]"), "refund") == [500, 3000, 2000]
    (other := sale.new_page()).goto(receipt)
    assert amounts(sale.card("refunds", "refunded", other), "refund") == [3000, 2000]


@pytest.mark.parametrize("end", ["expiry", "call-off", "transfer"])
def test_a_payment_page_closes_when_its_tickets_are_gone(sale, end):
    """The buyer stays on that page, so the shop gets no request."""
    session, hold = sale.hold(Saturday=1, Sunday=1), sale.order()
    if end == "expiry":
        sale.temporary.expire_hold(hold.number)
    elif end == "call-off":
        call_off(sale.store, sale.items["Sunday"])
    else:
        sale.store.place_order(hold.lines, "friend", 600, replaces=hold.number).unwrap()
    eventually(lambda: session["status"] == "expired", "the page closes")
    sale.page.get_by_text("pay by card").click()
    sale.page.get_by_role("heading", name="expired").wait_for()
    assert session["payment_status"] == "unpaid"


def test_a_closed_ticket_is_named_with_the_alternatives(sale):
    """It closes while the form is open."""
    sale.open()
    sale.store.change(sale.items["Saturday"], on_sale=False)
    eventually(lambda: "Saturday" not in sale.page.request.get(sale.shop.url).text(), "new offers")
    sale.choose(Saturday=1, Sunday=1)
    alert = sale.page.get_by_role("alert").inner_text()
    picture(sale.page, "buyer-closed", whole=True)
    assert re.findall("|".join(PRICES), alert) == ["Saturday", "Stream", "Sunday"]


@pytest.mark.parametrize("cause", ["limit", "stock"])
def test_too_many_tickets_are_named_with_the_possible_number(sale, cause):
    """The number falls to two while the form is open."""
    sale.open()
    if cause == "limit":
        sale.store.change(sale.items["Saturday"], limit_per_customer=2)
    else:
        sale.store.place_order({sale.items["Saturday"]: 4}, "faster").unwrap()
    sale.choose(Saturday=3, Sunday=1)
    alert = sale.page.get_by_role("alert").inner_text()
    picture(sale.page, f"buyer-{cause}", whole=True)
    assert re.findall("|".join(PRICES), alert) == ["Saturday"]
    assert set(re.findall(r"\d+", alert)) == {"2"}
    assert cause == "stock" or sale.options("Saturday") == ["0", "1", "2"]


@pytest.mark.parametrize("path", ["/", "/orders"])
def test_the_form_offers_what_the_limit_leaves(sale, path):
    """That includes the public page, which is the same for everybody."""
    sale.hold(Saturday=3, Sunday=4)
    sale.pay()
    sale.open(path)
    sale.page.wait_for_load_state("networkidle")
    assert [sale.options(each) for each in PRICES] == [["0", "1"], [], ["0", "1", "2", "3", "4"]]
    sale.card("limit-left", "confirmed")


@pytest.mark.parametrize("scripts", [True, False])
def test_back_and_the_forms_address_show_the_order(sale, scripts):
    """Stripe is slow, so the buyer leaves the form's response for another page."""
    sale.page = page = sale.new_page(java_script_enabled=scripts)
    fake, over = sale.shop.stripe.app.wsgi_app, threading.Event()
    sale.shop.callback(over.set)
    sale.shop.stripe.app.wsgi_app = lambda *request: over.wait() and fake(*request)
    sale.open()
    with page.expect_request("**/pay"):
        sale.choose(Saturday=1)
    sale.open("/orders")
    assert 'data-state="held"' in page.go_back().text()
    sale.open("/cart")
    assert page.locator("[data-state=held]").count() == 1


def test_back_from_the_payment_page_shows_the_order(sale):
    """The history's previous entry is the public page."""
    sale.hold(Saturday=1)
    sale.page.go_back()
    sale.card("back", "held")
