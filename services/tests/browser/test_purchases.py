"""Purchases of the page over a fake frontend: never twice without the visitor's word."""

import json
from typing import Any

from tests.browser import browsing
from tests.browser.browsing import (
    BUY,
    RETRYING,
    SAID,
    Browser,
    is_focused,
    ordered,
    says,
)
from tests.support.fakes.fake_ui import FakeFrontend
from tests.support.fakes.scripted_cluster import now_ms
from tests.support.waiting import eventually


def test_a_lost_answer_is_asked_again_under_the_same_key(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """The store has the order; the page finds it without a second purchase."""
    fake.lost_answers = 2
    with browser.visit(address) as page:
        page.locator(BUY).first.click()
        ordered(page, 1)
    posted = [key for method, path, key in fake.requests if path == "/v1/orders"]
    assert len(posted) == 3
    assert len(set(posted)) == 1
    assert len(fake.store.sales) == 1


def test_only_an_answer_about_its_key_closes_an_open_purchase(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """The first try has bought, unheard. What is wrong with a later request says nothing of it."""
    fake.lost_answers = fake.forbidden = 1
    with browser.visit(address) as page:
        page.locator(BUY).first.click()
        ordered(page, 1)


def test_an_open_purchase_outlives_a_reload(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """The new page asks by itself, under the key of the old one."""
    fake.unknown = 10_000
    with browser.visit(address) as page:
        page.locator(BUY).first.click()
        page.wait_for_selector(f"{SAID} {RETRYING}")
        page.reload()
        says(page, "#tab-mine .badge", "1")
        fake.unknown = 0
        page.locator("#tab-mine").click()
        page.wait_for_selector("#view-mine .state.order")
        says(page, "#view-mine .total", "$10.00")
    assert len({key for _, path, key in fake.requests if path == "/v1/orders"}) == 1
    assert len(fake.store.sales) == 1


def test_a_second_purchase_needs_the_visitors_word(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """While one is open, Buy asks. Only "Buy another" makes a second order."""
    fake.unknown = 10_000
    with browser.visit(address) as page:
        page.locator(BUY).first.click()
        page.wait_for_selector(f"{SAID} {RETRYING}")
        page.locator(BUY).first.click()
        page.locator(".question").get_by_role("alert").wait_for()
        browsing.picture(page, "open-purchase")
        assert is_focused(page, ".question button")
        page.keyboard.press("Enter")
        assert is_focused(page, BUY)
        page.keyboard.press("Enter")
        page.locator('[name="another"]').click()
        fake.unknown = 0
        eventually(lambda: len(fake.store.sales) == 2, "two orders")
        ordered(page)
    assert len({key for _, path, key in fake.requests if path == "/v1/orders"}) == 2


def test_a_double_click_or_a_held_key_buys_once(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """Though the first purchase is done before the second click comes."""
    tap = "new MouseEvent('click', {bubbles: true, detail: 1})"  # a phone counts no taps
    with browser.visit(address) as page:
        mouse, held = page.locator(BUY).nth(0), page.locator(BUY).nth(1)
        box = mouse.bounding_box()
        page.mouse.move(box["x"] + 9, box["y"] + 9)
        for count in (1, 2):
            page.mouse.down(click_count=count)
            page.mouse.up(click_count=count)
            ordered(page, 1)
        held.focus()
        for _ in range(2):
            page.keyboard.down("Enter")
            ordered(page, 2)
        page.keyboard.up("Enter")
        taps = f"button => {{ button.dispatchEvent({tap}); button.dispatchEvent({tap}); }}"
        page.locator(BUY).nth(2).evaluate(taps)
        ordered(page, 3)
        page.locator(BUY).nth(3).click()
        ordered(page, 4)
    assert [order.item for order in fake.store.sales] == ["1", "2", "3", "4"]


def test_the_focus_goes_to_the_answer_that_ends_a_question(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """Not to the body, and not to Buy: the next Enter would buy."""
    fake.unknown = 10_000
    with browser.visit(address) as page:
        page.locator(BUY).first.press("Enter")
        page.wait_for_selector(f"{SAID} {RETRYING}")
        page.locator(BUY).first.press("Enter")
        assert is_focused(page, ".question button")
        fake.unknown = 0
        ordered(page, 1)
        assert is_focused(page, SAID)


def another_tab(page: Any, address: str) -> Any:
    """The same shop in a second tab of this browser."""
    other = page.context.new_page()
    other.goto(address)
    browsing.ready(other)
    return other


def test_another_tab_goes_on_with_the_purchase_of_a_closed_one(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """Once nothing has been heard of it for a while."""
    fake.unknown = 10_000
    with browser.visit(address) as page:
        other = another_tab(page, address)
        other.locator(BUY).first.click()
        says(page, "#tab-mine .badge", "1")
        page.clock.install()
        other.wait_for_selector(f'{SAID} {RETRYING}:not([data-attempts="1"], [data-attempts="2"])')
        other.close()
        fake.unknown = 0
        assert fake.store.sales == []
        page.clock.fast_forward(20_000)
        eventually(lambda: len(fake.store.sales) == 1, "the order")


def test_two_tabs_keep_each_others_purchases(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """No tab overwrites what the other one has stored."""
    fake.unknown = 10_000
    with browser.visit(address) as page:
        other = another_tab(page, address)
        page.locator(BUY).nth(0).click()
        other.locator(BUY).nth(1).click()
        says(page, "#tab-mine .badge", "2")
        says(other, "#tab-mine .badge", "2")
        fake.unknown = 0
        page.reload()
        eventually(lambda: len(fake.store.sales) == 2, "both orders")


def test_a_browser_that_stores_nothing_buys_once(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """The key is kept in memory."""
    fake.lost_answers = 1
    refuses = "() => { Storage.prototype.setItem = () => { throw new DOMException('full') } }"
    with browser.visit(address) as page:
        page.evaluate(refuses)
        page.locator(BUY).first.click()
        ordered(page, 1)
    assert len(fake.store.sales) == 1


def test_a_foreign_link_buys_nothing(browser: Browser, fake: FakeFrontend, address: str) -> None:
    """Purchases in the fragment of a link that this page didn't write are only looked up."""
    key = "0123456789abcdef" * 2
    wanted = json.dumps(
        {"key": key, "item": "1", "title": "forged", "quantity": 9, "side": "buy", "at": now_ms()}
    )
    with browser.visit(f'{address}#moved={{"proof":"x","open":[{wanted}]}}') as page:
        eventually(lambda: ("GET", f"/v1/purchases/{key}", key) in fake.requests, "a look")
        page.locator("#tab-mine").click()
        page.wait_for_selector("#view-mine .state.open")
        assert "forged" not in page.locator("#view-mine h3").text_content()
        page.wait_for_selector('#view-mine [name="retry"]')
    assert fake.store.sales == []
