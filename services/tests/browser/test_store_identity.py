"""Orders, carts and pending purchases stay with their store when another takes over its address."""

import json
from urllib.parse import quote

from tests.browser import browsing
from tests.browser.browsing import BUY, RETRYING, ordered, says
from tests.browser.running_store import SMALL, running_store
from tests.browser.shopping import HOLD, RECEIPT, fill_cart, order_is
from tests.support.fakes.scripted_cluster import now_ms
from tests.support.processes.up_process import run_apart

ONE_FRONTEND = SMALL | {"frontend": 1, "cache": 0}
MINE = "#view-mine .purchases > li"


def is_order_request(response):
    return response.request.method == "POST" and "/v1/orders" in response.url


def shows_nothing_saved(page):
    browsing.ready(page)
    page.locator("#tab-mine").click()
    assert page.locator(f"{MINE}, .cart-lines li, .resumed li").count() == 0


def test_nothing_reaches_the_next_store_on_the_port(browser, tmp_path):
    """The tab keeps retrying before it learns of the new store, and loses nothing of the first."""
    with (
        running_store(tmp_path / "first", counts=ONE_FRONTEND) as first,
        browser.visit(first.address) as page,
    ):
        fill_cart(page, "1")
        page.locator(HOLD).click()
        order_is(page, "held")
        fill_cart(page, "2")
        first.close()
        page.route("**/v1/cluster**", lambda route: route.abort())
        page.locator(f'{RECEIPT} [name="confirm"]').click()
        page.locator("#tab-shop").click()
        page.locator(BUY).nth(2).click()
        page.wait_for_selector(f".items {RETRYING}")

        with running_store(tmp_path / "second", replaces=first) as second:
            for path in ("/v1/orders", "/confirm"):
                page.wait_for_event(
                    "response",
                    lambda each, path=path: (
                        is_order_request(each) and each.url.partition("?")[0].endswith(path)
                    ),
                )
            assert second.get("v1/orders")["orders"] == []
            with page.expect_navigation():
                page.unroute("**/v1/cluster**")
            shows_nothing_saved(page)
            page.reload()
            shows_nothing_saved(page)
            page.locator("#tab-shop").click()
            page.locator(BUY).nth(3).click()
            ordered(page, 1)
            assert [each["item"] for each in second.get("v1/orders")["orders"]] == ["4"]

        with running_store(tmp_path / "first", replaces=first):
            ordered(page, 2, ".resumed")
            page.locator("#tab-mine").click()
            order_is(page, "confirmed", MINE)
            assert page.locator(MINE).count() == 2
            assert page.locator('.cart-lines [data-item="2"]').count() == 1


def test_a_restored_store_gets_back_only_the_orders_that_it_has(browser, tmp_path):
    """The order after the backup is gone, and its number will be used again."""
    backup = str(tmp_path / "backup")
    with (
        running_store(tmp_path / "first", counts=ONE_FRONTEND) as first,
        browser.visit(first.address) as page,
    ):
        fill_cart(page, "1")
        page.locator(HOLD).click()
        order_is(page, "held")
        first.run("backup", backup)
        page.locator("#tab-shop").click()
        page.locator(BUY).nth(1).click()
        ordered(page, 2)
        first.close()
        page.locator(BUY).nth(2).click()
        run_apart("restore", backup, "--yes", "--data", str(first.data))
        with running_store(tmp_path / "first", replaces=first) as restored:
            page.wait_for_selector('[name="restored"]:not([hidden] > *)', state="attached")
            shows_nothing_saved(page)
            page.locator('[name="restored"]').click()
            browsing.reaches(page, ".restored .said", "done")
            page.locator(f'{MINE} [name="confirm"]').click()
            order_is(page, "confirmed", MINE)
            browsing.picture(page, "restored")
            assert page.locator(MINE).count() == 1
            assert [each["item"] for each in restored.get("v1/orders")["orders"]] == ["1"]


def test_work_that_moves_to_another_stores_frontend_is_set_aside(browser, fake, address):
    line = {"item": "1", "quantity": 1, "price": 1000}
    wanted = {**line, "side": "buy", "at": now_ms()}
    luggage = {
        "proof": "0" * 32,
        "open": [{**wanted, "key": "a" * 32}],
        "closed": [{**wanted, "key": "b" * 32, "number": 1}],
        "cart": {"lines": [line]},
    }
    with browser.visit(address) as page:
        page.context.add_cookies([{"name": "emporium-moved", "value": "0" * 32, "url": address}])

        def arrive(store):
            page.goto("about:blank")
            page.goto(f"{address}#moved={quote(json.dumps({**luggage, 'store': store}))}")

        arrive("another")
        shows_nothing_saved(page)
        page.wait_for_selector('[name="restored"]')  # they are set aside, not dropped
        assert fake.requests == []
        arrive(fake.cluster()["store"])
        says(page, "#tab-mine .badge", "1")
        assert page.locator(".cart-lines li").count() == 1


def test_a_purchase_that_names_no_store_is_never_sent(browser, fake, address):
    """An earlier release has saved it, perhaps for another store."""
    stored = {"key": "a" * 32, "item": "1", "title": "Book", "quantity": 2, "side": "buy"}
    stored |= {"at": now_ms(), "tries": 1, "state": "open"}
    with browser.visit(address) as page:
        page.evaluate("p => localStorage[`emporium.purchase.${p.key}`] = JSON.stringify(p)", stored)
        page.reload()
        shows_nothing_saved(page)
        page.locator('[name="restored"]').click()
        browsing.reaches(page, ".restored .said", "done")
    assert [method for method, _, _ in fake.requests] == ["GET"]
