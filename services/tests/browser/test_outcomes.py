"""What the web UI tells a customer about a purchase is true, and is shown at the item."""

import json
import re
from typing import Any

from tests.browser import browsing
from tests.browser.browsing import BUY, RETRYING, Browser, ordered, says
from tests.support.fakes.fake_ui import FakeFrontend, problem, serve
from tests.support.fakes.scripted_cluster import now_ms
from tests.support.waiting import eventually

CARD = '.items [data-item="1"] .said'
OTHER_KEY = {"request_id": "0" * 32}
FOREIGN: list[dict[str, Any]] = [
    {"status": 404, "json": {"detail": "Not Found"}},
    {"status": 403, "content_type": "text/html", "body": "<h1>Forbidden</h1>"},
    {"status": 200, "content_type": "text/html", "body": "<h1>Sign in</h1>"},
    {"status": 200, "json": {"ok": True, "items": []}},
    {"status": 200, "body": "null"},
    {"status": 201, "json": {"number": 77, **OTHER_KEY}},
    {"status": 302, "headers": {"Location": "/v1/cluster"}},
    {"status": 422, "json": {"type": "about:blank", "status": 422}},
    {"status": 404, "json": problem(404, "not-found", "no such path")},
    {"status": 409, "json": problem(409, "out-of-stock", "out of stock") | OTHER_KEY},
]


def replace_responses(page: Any, path: str, response: dict[str, Any], times: int | None) -> None:
    """Act as a gateway that forwards a request, then returns a response of its own."""

    def replace(route: Any) -> None:
        route.fetch()
        route.fulfill(**response)

    page.route(f"**/v1/{path}", replace, times=times)


def test_no_foreign_response_settles_a_purchase(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """The order exists each time, and the UI finds it."""
    with browser.visit(address) as page:
        for number, response in enumerate(FOREIGN, 1):
            replace_responses(page, "orders", response, 1)
            page.locator(BUY).first.press("Enter")
            ordered(page, number, CARD)
    assert len(fake.store.sales) == len(FOREIGN)


def test_a_request_that_the_store_forbids_is_retried_only_by_hand(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """The card keeps showing the cause, and the retry uses the same key."""
    forbidden = problem(403, "forbidden", "this Host is not allowed")
    with browser.visit(address) as page:
        page.route("**/v1/orders", lambda route: route.fulfill(status=403, json=forbidden), times=1)
        page.locator(BUY).first.click()
        eventually(lambda: page.evaluate("1") and len(fake.requests) > 1, "two lookups")
        says(page, CARD, forbidden["detail"])
        assert fake.store.sales == []
        page.locator("#tab-mine").click()
        page.locator('[name="retry"]').click()
        page.wait_for_selector("#view-mine .state.order")
    assert len({key for *_, key in fake.requests}) == 1


def test_a_foreign_response_to_a_read_is_an_error(browser: Browser, address: str) -> None:
    """It is not shown as an empty shop, ledger or audit."""
    views = {"orders": "ledger*", "audit": "audit*", "scenarios": "scenarios", "shop": "items*"}
    empty: dict[str, Any] = {"items": [], "orders": []}
    with browser.visit(address) as page:
        for view, path in views.items():
            page.route(f"**/v1/{path}", lambda route: route.fulfill(json=empty))
            page.locator(f"#tab-{view}").click()
            says(page, f"#view-{view}", "HTTP 200")
        assert page.locator(BUY).count() == 7


def test_a_resumed_purchase_is_shown_until_it_is_acknowledged(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """Until then, Buy asks instead of buying, even after another reload."""
    fake.unknown = 10_000
    with browser.visit(address) as page:
        page.locator(BUY).first.click()
        page.reload()
        page.wait_for_selector(f"{CARD} {RETRYING}")
        fake.unknown = 0
        ordered(page, 1, CARD)
        page.reload()
        ordered(page, 1, CARD)
        page.locator(BUY).first.click()
        says(page, ".question", "1")
        browsing.picture(page, "resumed")
        assert browsing.violations(page, "#panel") == []
        page.keyboard.press("Escape")
        assert (len(fake.store.sales), page.locator(".resumed li").count()) == (1, 0)
        page.keyboard.press("Enter")
        ordered(page, 2, CARD)


def test_a_resumed_purchase_is_shown_without_its_card(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """Its item is on a page of the catalog that is not loaded."""
    fake.unknown = 10_000
    with browser.visit(address) as page:
        page.locator(BUY).last.click()
        empty: dict[str, Any] = {"items": [], "next": None, "commit_index": 1}
        page.route("**/v1/items?*", lambda route: route.fulfill(json=empty))
        page.reload()
        fake.unknown = 0
        ordered(page, 1, ".resumed")
        page.locator(".resumed button").click()
        assert page.locator("#tab-mine .badge").is_hidden()


def test_all_purchases_move_to_another_frontend(browser: Browser, fake: FakeFrontend) -> None:
    """Finished ones stay listed, and an open one is sent only when the visitor repeats it."""
    other = FakeFrontend()
    linked = {"key": "a" * 32, "item": "3", "quantity": 1, "side": "buy", "at": now_ms()}
    with serve(other) as second, serve(fake) as first:
        fake.frontends.append(FakeFrontend.frontend(1, other.frontends[0]["address"]))
        with browser.visit(f"{first}#moved={json.dumps({'open': [linked]})}") as page:
            page.locator(BUY).nth(1).click()
            ordered(page, 1)
            fake.dead = True
            page.locator(BUY).first.click()
            page.wait_for_url(second)
            page.locator("#tab-mine").click()
            page.locator('#view-mine [name="retry"]').first.click()
            page.locator("#tab-shop").click()
            ordered(page, 1, CARD)
            page.locator(BUY).first.click()
            says(page, ".question", "1")
            assert page.locator("#view-mine .state.order").count() == 2
    assert [order.item for order in other.store.sales] == ["1"]


def test_a_new_purchase_replaces_an_old_rejection(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """Before its first response arrives."""
    fake.store.set_item("1", stock=1)
    with browser.visit(address) as page:
        page.locator("#pieces").fill("2")
        page.locator(BUY).first.press("Enter")
        page.wait_for_selector(f"{CARD} .refused")
        page.route("**/v1/orders", lambda _: None)
        page.locator(BUY).first.press("Enter")
        assert page.locator(f"{CARD} > *").get_attribute("class") == "outcome open"


def test_the_elapsed_time_covers_all_attempts(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """The clock advances by three minutes between the first attempt and the last."""
    fake.unknown = 10_000
    with browser.visit(address) as page:
        page.locator(BUY).first.click()
        page.wait_for_selector(f"{CARD} {RETRYING}")
        page.evaluate("() => { const now = Date.now; Date.now = () => now() + 180000; }")
        fake.unknown = 0
        says(page, CARD, "3 min")


def test_requests_wait_as_long_as_the_store_may_take(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """A response after a minute is accepted from a store whose deadline is longer."""
    fake.request_timeout_ms = 125_000
    held: list[Any] = []
    with browser.visit(address) as page:
        page.clock.install()
        page.route(re.compile("/v1/(orders$|items[?])"), lambda route: held.append(route))  # noqa: PLW0108
        page.locator(BUY).first.click()
        eventually(lambda: page.evaluate("1") and len(held) == 2, "a purchase and a read")
        page.clock.fast_forward(60_000)
        fake.store.set_item("2", stock=12)
        for route in held[:2]:
            route.continue_()
        ordered(page, 1, CARD)
        says(page, '[data-item="2"] .stock', "12")
