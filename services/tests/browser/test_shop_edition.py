"""The Cluster page of the `shop` edition: private orders and no fault controls."""

import contextlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.browser import browsing
from tests.browser.browsing import BUY, CONFIRM, Browser, ordered, reaches, says
from tests.browser.running_store import SMALL, RunningStore
from tests.browser.shopping import CHECKOUT, HOLD, RECEIPT, card, create, fill_cart, order_is
from tests.browser.staff.test_authors import add_token, record_writes, revoke
from tests.support.waiting import eventually

EMPTY = '#nothing[data-state="empty"]'
CLUSTER = "?view=cluster"


@pytest.fixture
def store(browser: Browser, tmp_path: Path) -> Iterator[RunningStore]:
    """A new shop whose items are public."""
    assert browser.chromium.is_connected()
    started = RunningStore(tmp_path, "--edition", "shop", "--no-private", counts=SMALL, demo=False)
    with contextlib.closing(started):
        yield started


def sign_in(page: Any, view: str, token: str) -> None:
    """Enter a token in the prompt of a view."""
    page.locator(f"#tab-{view}").click()
    page.locator(f"#view-{view} .signin input").fill(token)
    page.keyboard.press("Enter")


def test_a_new_shop_from_empty_to_its_first_order(browser: Browser, store: RunningStore) -> None:
    """Each control appears when it can work, and no request fails on the way."""
    failures: list[str] = []
    with browser.visit(store.address + CLUSTER, shows=EMPTY) as page:
        page.on("response", lambda each: each.status < 400 or failures.append(each.url))
        page.on("console", lambda line: line.type != "error" or failures.append(line.text))
        page.reload()
        browsing.ready(page, EMPTY)
        assert "bookstore" not in page.content().lower()
        page.locator('[data-name="catalog-0"]').click()
        unusable = "#load, #tab-scenarios, #break .pair, #find"
        assert page.locator(f":is({unusable}):visible").count() == 0
        page.locator("#tab-shop").press("ArrowLeft")
        for view in ("audit", "orders"):
            page.wait_for_selector(f"#view-{view} .signin input")
            assert browsing.violations(page, "#panel") == []
            page.keyboard.press("ArrowLeft")

        create(store, "gala")
        fill_cart(page, "gala")
        assert page.locator(CHECKOUT).is_hidden()
        sign_in(page, "orders", store.token("read"))
        page.wait_for_selector("#view-orders .signin", state="hidden")
        sign_in(page, "cart", store.token("sell"))
        page.locator(HOLD).click()
        page.locator(CONFIRM).click()
        order_is(page, "held")
        page.locator("#tab-orders").click()
        order_is(page, "held", "#view-orders")
        page.locator("#tab-audit").click()
        reaches(page, "#view-audit .verdict", "good")
        page.locator("#tab-shop").click()
        page.wait_for_selector(BUY)

        page.locator("#tab-cart").click()
        page.locator(f'{RECEIPT} [name="confirm"]').click()
        page.locator(CONFIRM).click()
        order_is(page, "confirmed")
        page.locator("#tab-shop").click()
        page.locator("#sign-out").click()
        assert page.locator(BUY).is_hidden()
        page.locator("#tab-orders").click()
        assert page.locator("#view-orders td").count() == 0
    assert failures == []


def test_ordering_needs_a_valid_token(browser: Browser, store: RunningStore) -> None:
    """A mistyped token is rejected at once, and so is the read token."""
    create(store, "gala")
    with browser.visit(store.address + CLUSTER, shows=card("gala")) as page:
        sign_in(page, "shop", "a-mistyped-sell-token")
        reaches(page, "#view-shop .signin .said", "token-invalid")
        sign_in(page, "shop", store.token("read"))
        reaches(page, "#view-shop .signin .said", "token-weak")
        assert page.locator(BUY).is_hidden()
        sign_in(page, "shop", store.token("sell"))
        page.locator(BUY).click()
        page.locator(CONFIRM).click()
        ordered(page, 1)
    assert store.orders() == 1


def test_a_request_is_not_sent_under_the_next_sign_in(browser, store):
    """A rejected order is over. An order or confirmation of unknown outcome waits for a click."""
    create(store, "gala")
    (name, revoked), token = add_token(store), store.token("sell")

    def interrupt(path, button):
        """Lose the request, and sign in again. Then repeat it with `button`."""
        with page.expect_event("requestfailed", lambda each: each.method == "POST"):
            page.route(path, lambda route: route.abort())
            page.locator(CONFIRM).click()
        page.locator("#sign-out").click()
        sign_in(page, "shop", store.token("manage"))
        page.wait_for_selector(BUY)
        page.unroute(path)
        page.locator("#tab-mine").click()
        page.locator(f'#view-mine [name="{button}"]:not([aria-disabled]):visible').click()
        page.wait_for_selector(CONFIRM)
        assert store.token("manage") not in sent
        page.locator(CONFIRM).click()

    with browser.visit(store.address + CLUSTER, shows=card("gala")) as page:
        sign_in(page, "shop", revoked)
        sent, held = record_writes(page), []
        page.route("**/v1/orders", lambda route: held.append(route), times=1)  # noqa: PLW0108
        page.locator(BUY).click()
        page.locator(CONFIRM).click()
        eventually(lambda: page.evaluate("1") and held, "the request")
        revoke(store, name, revoked)
        held[0].continue_()
        outcome = page.wait_for_selector(f'{card("gala")} .outcome[data-attempts="1"]')
        assert "refused" in outcome.get_attribute("class")

        sign_in(page, "shop", token)
        fill_cart(page, "gala")
        page.locator(HOLD).click()
        interrupt("**/v1/orders", "retry")
        order_is(page, "held", "#view-mine")

        page.locator("#sign-out").click()
        sign_in(page, "shop", token)
        page.wait_for_selector(BUY)
        sent.clear()
        page.locator("#tab-cart").click()
        page.locator(f'{RECEIPT} [name="confirm"]').click()
        interrupt("**/confirm?*", "confirm")
        order_is(page, "confirmed", "#view-mine")
    assert store.orders() == 1


def test_yen_and_a_shared_hall(browser: Browser, tmp_path: Path) -> None:
    """Prices have the store's decimal places, and a rejection names the item that is sold out."""
    options = ("--edition", "shop", "--price-decimals", "0", "--currency", "¥", "--faults")
    with contextlib.closing(RunningStore(tmp_path, *options, counts=SMALL, demo=False)) as store:
        create(store, "hall", stock=0)
        create(store, "pass", price=12000, uses={"hall": 1}, sale_ends_at="2099-05-04T10:00:00Z")
        with browser.visit(store.address + CLUSTER) as page:
            assert page.locator(f"{card('pass')} .price").inner_text() == "¥12,000"
            says(page, f"{card('pass')} .facts", "2099")
            page.locator(f'{card("pass")} [name="buy"]').click()
            page.locator(CONFIRM).click()
            says(page, f"{card('pass')} .said", "hall")


def test_a_stale_token_does_not_block_open_ordering(browser: Browser, tmp_path: Path) -> None:
    """The page signs out, and repeats the purchase without a token."""
    with (
        contextlib.closing(RunningStore(tmp_path, counts=SMALL, demo=False)) as store,
        browser.visit(store.address + CLUSTER, shows=card("1")) as page,
    ):
        session = {"token": "a-revoked-token", "scope": "sell", "signOuts": 0}
        page.evaluate("(s) => sessionStorage['emporium.session'] = JSON.stringify(s)", session)
        page.reload()
        with page.expect_response(lambda each: each.status == 401):
            page.locator(f'{card("1")} [name="buy"]').click()
        ordered(page, 1)
