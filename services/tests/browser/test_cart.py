"""Carts, holds and rejections in the web UI of a real store. Each test has its own items."""

import contextlib
import json
from collections.abc import Iterator
from typing import Any

import pytest

from tests.browser import browsing
from tests.browser.browsing import RETRYING, Browser, is_focused, ordered, reaches, says
from tests.browser.running_store import RunningStore
from tests.browser.shopping import (
    CHECKOUT,
    HOLD,
    OUTCOME,
    RECEIPT,
    card,
    create,
    fill_cart,
    last_order,
    order_is,
    search,
)
from tests.support.waiting import eventually

MARKUP = "<img src=x onerror=alert(1)>"
MINE = "#view-mine .purchases > li"


@contextlib.contextmanager
def shopping(browser: Browser, store: RunningStore, name: str, **fields: object) -> Iterator[Any]:
    """A page that lists the new items NAME-a and NAME-b."""
    eventually(store.whole, "a whole store", timeout_s=60)
    items = (f"{name}-a", f"{name}-b")
    create(store, *items, **fields)
    with browser.visit(store.address) as page:
        search(page, f"{name}-", *items)
        yield page


@contextlib.contextmanager
def killed(store: RunningStore, name: str) -> Iterator[None]:
    """The process is down within the block."""
    store.run("kill", name)
    try:
        yield
    finally:
        store.run("start", name)


def freeze_items(page: Any) -> None:
    """Keep the shop from learning of changes to its items."""
    page.route("**/v1/items?*", lambda route: route.abort())
    reaches(page, "#progress", "error")


def test_a_cart_is_held_confirmed_and_cancelled(browser: Browser, store: RunningStore) -> None:
    """By keyboard, with every state shown in the shop, My orders and the ledger."""
    with shopping(browser, store, "life", title=MARKUP) as page:
        fill_cart(page, "life-a", "life-b", "life-a", "life-a")
        page.locator('.cart-lines [data-item="life-a"] input').fill("2")
        page.keyboard.press("Tab")
        says(page, "#total", "37.50")
        assert browsing.violations(page, "#panel") == []
        page.locator(HOLD).press("Enter")
        order_is(page, "held")
        assert is_focused(page, RECEIPT)
        assert browsing.violations(page, "#panel") == []
        order = last_order(store)
        assert [line["quantity"] for line in order["lines"]] == [2, 1]
        page.locator("#tab-shop").click()
        says(page, f"{card('life-a')} .held", "2")
        page.locator("#tab-cart").click()
        page.locator(f'{RECEIPT} [name="confirm"]').press("Enter")
        order_is(page, "confirmed")
        assert last_order(store)["state"] == "confirmed"
        page.locator("#tab-mine").click()
        says(page, f"{MINE} .lines", f"2 × {MARKUP}")  # noqa: RUF001
        says(page, f"{MINE} .total", "37.50")
        page.locator(f'{MINE} [name="cancel"]').press("Enter")
        page.locator(browsing.CONFIRM).press("Enter")
        order_is(page, "cancelled", MINE)
        assert store.get("v1/items/life-a")["stock"] == 10
        page.locator("#tab-orders").click()
        row = f'#view-orders [data-order="{order["number"]}"]'
        order_is(page, "cancelled", row)
        for text in ("life-a", "life-b", "37.50"):
            says(page, row, text)
        assert page.locator("#panel img").count() == 0


def test_a_changed_price_buys_nothing(browser: Browser, store: RunningStore) -> None:
    """The card and the cart show the new price, and a second click accepts it."""
    before = store.orders()
    with shopping(browser, store, "price") as page:
        freeze_items(page)
        for item in ("price-a", "price-b"):
            store.write("PATCH", f"v1/items/{item}", {"price": 9900})
        buy = page.locator(f'{card("price-a")} [name="buy"]')
        buy.press("Enter")
        says(page, f'{card("price-a")} .refused[data-state="price_changed"]', "99.00")
        fill_cart(page, "price-a", "price-b")
        says(page, "#total", "111.50")
        page.locator(CHECKOUT).press("Enter")
        says(page, f'{OUTCOME}[data-state="price_changed"]', "99.00")
        says(page, "#total", "198.00")
        assert store.orders() == before
        page.keyboard.press("Enter")
        order_is(page, "confirmed")
    assert last_order(store)["total"] == 19800


def test_a_rejected_cart_names_its_line(browser: Browser, store: RunningStore) -> None:
    """It reports the available units, then an item that was taken off sale."""
    with shopping(browser, store, "short") as page:
        fill_cart(page, "short-a", *["short-b"] * 4)
        store.write("PATCH", "v1/items/short-b", {"stock": 3})
        page.locator(CHECKOUT).press("Enter")
        says(page, f'{OUTCOME}[data-state="out_of_stock"]', "3")
        page.locator('.rejected[data-item="short-b"] [name="remove"]').click()
        store.write("PATCH", "v1/items/short-a", {"on_sale": False})
        page.locator(CHECKOUT).press("Enter")
        says(page, f'{OUTCOME}[data-state="not_on_sale"]', "short-a")
        page.locator("#tab-shop").click()
        for button in ("buy", "add"):
            page.wait_for_selector(f'{card("short-a")} [name="{button}"][aria-disabled="true"]')


def test_a_limit_asks_for_the_customer(browser: Browser, store: RunningStore) -> None:
    """Also in a cart that was filled before the limit was set."""
    with shopping(browser, store, "limit") as page:
        fill_cart(page, "limit-a", "limit-a")
        field = '#view-cart [name="customer"]'
        assert page.locator(field).is_hidden()
        store.write("PATCH", "v1/items/limit-a", {"limit_per_customer": 3})
        page.locator(CHECKOUT).press("Enter")
        reaches(page, OUTCOME, "customer_required")
        page.keyboard.press("Enter")
        assert is_focused(page, field)
        page.keyboard.type(MARKUP)
        page.locator(CHECKOUT).press("Enter")
        says(page, RECEIPT, MARKUP)
        page.locator("#tab-shop").click()
        page.wait_for_selector(f'{card("limit-a")} [name="customer"]')
        buy = page.locator(f'{card("limit-a")} [name="buy"]')
        buy.press("Enter")
        ordered(page)
        buy.press("Enter")
        says(page, '.items .refused[data-state="customer_limit"]', "3")
    assert last_order(store)["customer"] == MARKUP


def test_the_countdown_follows_the_stores_clock(browser: Browser, store: RunningStore) -> None:
    """The browser is a day ahead. A countdown at zero still lets a live hold confirm."""

    def overdue(route: Any) -> None:
        route.fulfill(json=route.fetch().json() | {"expires_at": "2020-01-01T00:00:00.000Z"})

    with shopping(browser, store, "clock") as page:
        page.evaluate("() => { const now = Date.now; Date.now = () => now() + 86400000; }")
        fill_cart(page, "clock-a")
        page.locator(HOLD).click()
        timer = page.wait_for_selector(f'{RECEIPT} [data-seconds]:not([data-seconds="0"])')
        assert int(timer.get_attribute("data-seconds")) <= 601
        page.route("**/v1/orders/*", overdue)
        page.wait_for_selector(f'{RECEIPT} [role="timer"][data-seconds="0"]')
        order_is(page, "held")
        page.locator(f'{RECEIPT} [name="confirm"]').click()
        order_is(page, "confirmed")


@pytest.mark.parametrize("learns_by", ["polling", "confirming"])
def test_the_store_expires_a_hold(browser: Browser, store: RunningStore, learns_by: str) -> None:
    """The hold is shortened to a second on its way to the store."""

    def shorten(route: Any) -> None:
        route.continue_(post_data=json.dumps(route.request.post_data_json | {"hold_seconds": 1}))

    def still_held(route: Any) -> None:
        route.fulfill(json=route.fetch().json() | {"state": "held"})

    with shopping(browser, store, learns_by) as page:
        page.route("**/v1/orders", shorten)
        if learns_by == "confirming":
            page.route("**/v1/orders/*", still_held)
        fill_cart(page, f"{learns_by}-a")
        page.locator(HOLD).click()
        page.wait_for_selector(RECEIPT)
        if learns_by == "confirming":
            eventually(lambda: last_order(store)["state"] == "expired", "the expiry")
            page.locator(f'{RECEIPT} [name="confirm"]').click()
        order_is(page, "expired")
        assert page.locator(f"{RECEIPT} :is(button, [role=timer]):visible").count() == 0


def test_a_cart_is_ordered_once_through_a_reload_and_a_move(
    browser: Browser, store: RunningStore
) -> None:
    """The first frontend executes every attempt, loses each response, and is then killed."""
    keys: list[str] = []

    def lose_response(route: Any) -> None:
        keys.append(route.request.headers["idempotency-key"])
        with contextlib.suppress(Exception):  # the frontend may be dead already
            route.fetch()
        route.abort()

    before = store.orders()
    with shopping(browser, store, "once") as page:
        page.route(f"{store.address}v1/orders", lose_response)
        fill_cart(page, "once-a", "once-b")
        page.locator(HOLD).click()
        page.wait_for_selector(f"#view-cart {RETRYING}")
        page.reload()
        browsing.ready(page)
        fill_cart(page, "1")
        page.locator(CHECKOUT).press("Enter")
        assert page.locator(".cart-lines li").count() == 2
        with killed(store, "frontend-0"):
            page.wait_for_url(store.addresses[1])
        page.locator("#tab-cart").click()
        page.locator(f'{RECEIPT} [name="confirm"]').click()
        order_is(page, "confirmed")
        assert page.locator(".cart-lines li").count() == 0
    assert store.orders() == before + 1
    assert set(keys) == {last_order(store)["request_id"]}


@pytest.mark.parametrize(
    ("action", "state", "role"),
    [("confirm", "confirmed", "order"), ("cancel", "cancelled", "catalog")],
)
def test_confirm_and_cancel_survive_a_leader_kill(
    browser: Browser, store: RunningStore, action: str, state: str, role: str
) -> None:
    """The request fails until the leader is dead and the page has been reloaded."""
    with shopping(browser, store, action) as page:
        fill_cart(page, f"{action}-a")
        page.locator(HOLD).click()
        page.route(f"**/{action}?*", lambda route: route.abort())
        page.locator(f'{RECEIPT} [name="{action}"]').click()
        page.wait_for_selector(f'{RECEIPT}[data-retrying="{action}"]')
        page.reload()
        with killed(store, store.leader(role)):
            page.unroute(f"**/{action}?*")
            page.locator("#tab-cart").click()
            order_is(page, state)
    assert last_order(store)["state"] == state
    item = store.get(f"v1/items/{action}-a", 1)
    assert (item["stock"], item["held"]) == (10 - (action == "confirm"), 0)


def test_a_hold_is_confirmed_by_touch(browser: Browser, store: RunningStore) -> None:
    """The first tap on a button is never taken for a repeat."""
    eventually(store.whole, "a whole store", timeout_s=60)
    with browser.visit(store.address, has_touch=True) as page:
        fill_cart(page, "1")
        page.locator(HOLD).press("Enter")
        page.locator(f'{RECEIPT} [name="confirm"]').tap()
        order_is(page, "confirmed")


def test_a_reused_number_is_not_cancelled(browser: Browser, store: RunningStore) -> None:
    """After a restore, a stored order's number can belong to another customer."""
    with shopping(browser, store, "reused") as page:
        fill_cart(page, "reused-a")
        page.locator(HOLD).click()
        order_is(page, "held")
        page.evaluate(
            """() => {
              const name = Object.keys(localStorage).find((each) => each.includes("purchase."));
              const own = JSON.parse(localStorage.getItem(name));
              const stale = { ...own, key: "f".repeat(32), cartId: null, intent: "cancel" };
              localStorage.setItem(name.replace(own.key, stale.key), JSON.stringify(stale));
            }"""
        )
        page.reload()
        page.locator("#tab-mine").click()
        stale = f'{MINE}[data-key="{"f" * 32}"]'
        order_is(page, "missing", stale)
        assert page.locator(f"{stale} :is(button, [role=timer]):visible").count() == 0
    assert last_order(store)["state"] == "held"


def test_a_cart_moves_and_does_not_stay_behind(browser: Browser, store: RunningStore) -> None:
    """A copy at the first frontend would invite a second order."""
    with shopping(browser, store, "moved") as page:
        fill_cart(page, "moved-a")
        with killed(store, "frontend-0"):
            page.wait_for_url(store.addresses[1])
        page.locator("#tab-cart").click()
        page.wait_for_selector('.cart-lines [data-item="moved-a"]')
        eventually(store.whole, "a whole store", timeout_s=60)
        page.goto(store.address)
        browsing.ready(page)
        assert page.locator(".cart-lines li").count() == 0


def test_a_moved_confirmation_waits_for_the_visitor(browser: Browser, store: RunningStore) -> None:
    """It never reached the first frontend."""
    with shopping(browser, store, "intent") as page:
        fill_cart(page, "intent-a")
        page.locator(HOLD).click()
        page.route(f"{store.address}v1/orders/*/confirm?*", lambda route: route.abort())
        page.locator(f'{RECEIPT} [name="confirm"]').click()
        with killed(store, "frontend-0"):
            page.wait_for_url(store.addresses[1])
        page.wait_for_selector('.resumed [data-state="held"]')
        assert last_order(store)["state"] == "held"
        page.locator("#tab-mine").click()
        page.locator(f'{MINE} [name="confirm"]').click()
        order_is(page, "confirmed", MINE)
