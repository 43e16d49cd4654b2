"""The panel beside the map orders what its fields say, and offers only what can succeed."""

import pytest

from tests.browser import browsing
from tests.browser.browsing import BUY, CONFIRM, is_focused, ordered, says
from tests.browser.running_store import SMALL, running_store
from tests.browser.shopping import CHECKOUT, card, fill_cart, last_order, order_is

INVALID = ("", "-1", "1.5", "1000001")


@pytest.fixture(scope="module")
def store(browser, tmp_path_factory):
    """Like the stock bazaar, it has one catalog replica and three order replicas."""
    assert browser.chromium.is_connected()
    options = ("--edition", "stocks", "--dialect", "002", "--stock", "100", "--faults")
    folder = tmp_path_factory.mktemp("bazaar")
    with running_store(folder, *options, counts=SMALL | {"order": 3}, demo=False) as started:
        yield started


def items(store):
    return [each["item"] for each in store.get("v1/items")["items"]]


def test_a_cart_line_of_zero_is_removed(browser, store):
    removed, kept, *_ = items(store)
    with browser.visit(store.address) as page:
        fill_cart(page, removed, kept)
        page.locator(f'.cart-lines [data-item="{removed}"] input').fill("0")
        page.locator(CHECKOUT).press("Enter")
        order_is(page, "confirmed")
    assert [line["item"] for line in last_order(store)["lines"]] == [kept]


def test_a_cart_with_an_invalid_quantity_is_not_ordered(browser, store):
    before, field = store.orders(), ".cart-lines input"
    with browser.visit(store.address) as page:
        fill_cart(page, items(store)[0])
        for text in INVALID:
            page.locator(field).fill(text)
            page.locator(CHECKOUT).press("Enter")
            assert is_focused(page, f"{field}:invalid")
        page.locator(field).fill("2")
        page.locator(CHECKOUT).press("Enter")
        order_is(page, "confirmed")
    assert (store.orders(), last_order(store)["quantity"]) == (before + 1, 2)


def test_the_shop_rejects_an_invalid_quantity(browser, store):
    before = store.orders()
    with browser.visit(store.address) as page:
        for text in ("0", "1001", *INVALID):
            page.locator("#pieces").fill(text)
            for button in ("buy", "add", "sell"):
                page.locator(f'.items [name="{button}"]').first.press("Enter")
                assert is_focused(page, "#pieces:invalid")
        assert page.locator(".cart-lines li, .outcome").count() == 0
        page.locator("#pieces").fill("3")
        page.locator(BUY).first.press("Enter")
        ordered(page, before + 1)
    assert last_order(store)["quantity"] == 3


def test_a_rejected_sale_names_the_bazaars_rule(browser, store):
    with browser.visit(store.address) as page:
        page.locator("#pieces").fill("1000")
        page.locator(f'{card(items(store)[-1])} [name="sell"]').click()
        says(page, ".items .outcome.refused", "as many units as it has in stock")
        browsing.picture(page, "rejected-sale")


def test_only_scenarios_that_the_store_can_pass_are_offered(browser, store):
    """The others need a new catalog leader. The store also rejects a request for them."""
    with browser.visit(store.address) as page:
        page.locator("#tab-scenarios").click()
        page.wait_for_selector("#view-scenarios button")
        browsing.picture(page, "scenarios-offered")
        offered = page.locator("#view-scenarios li:has(button) h3").all_text_contents()
        assert [title.partition(".")[0] for title in offered] == ["9", "11"]
        assert page.request.post(f"{store.address}v1/scenarios/12").status == 409
        store.run("pause", "order-0")
        try:
            page.locator("#view-scenarios button").first.click()
            page.locator(CONFIRM).click()
            says(page, "#view-scenarios .said", "order-0")
        finally:
            store.run("resume", "order-0")


def test_simulated_customers_are_known_to_restock(browser, fake, address):
    """Both the operator who starts them and every viewer are told."""
    fake.clients = 0
    with browser.visit(address) as page:
        assert "restock" not in page.locator("#load").inner_text()
        page.locator('#load [value="4"]').click()
        says(page, "dialog", "restock")
        page.locator(CONFIRM).click()
        says(page, "#load p", "restock")
        browsing.picture(page, "restocking")


def test_another_view_starts_at_its_top(browser, store):
    for _ in range(25):
        store.write("POST", "v1/orders", {"item": items(store)[2], "quantity": 1})
    with browser.visit(store.address) as page:
        page.locator("#tab-orders").click()
        page.wait_for_selector("#view-orders tbody tr:nth-child(25)")
        assert page.locator("#views").evaluate(
            "box => { box.scrollTop = 200; return box.scrollTop }"
        )
        page.locator("#tab-shop").click()
        assert page.locator("#views").evaluate("box => box.scrollTop") == 0
