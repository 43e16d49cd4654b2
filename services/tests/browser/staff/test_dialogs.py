"""The staff's dialogs follow the store, and say what a change means for seats and money."""

import contextlib
import csv
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.browser.browsing import CONFIRM, Browser, reaches, says
from tests.browser.running_store import RunningStore
from tests.browser.staff import test_staff
from tests.browser.staff.staff import (
    NOTICE,
    REVIEWED,
    agree,
    changes,
    describe_item,
    enter,
    figures_are,
    follow,
    inspect,
    press,
)
from tests.browser.staff.test_staff import new_item, order, signed_in
from tests.support.waiting import eventually

store = test_staff.store
BLOCKED = 'dialog [data-state="rejected"]'


@contextlib.contextmanager
def overtaken(page: Any, path: str) -> Iterator[None]:
    """Answer yes, and hold the request back until the block has made a colleague's change."""
    held: list[Any] = []
    page.route(f"**/{path}", lambda route: held.append(route), times=1)  # noqa: PLW0108
    page.locator(CONFIRM).click()
    eventually(lambda: page.evaluate("1") and held, "the request")
    yield
    held[0].continue_()


def test_a_restock_asks_again_after_a_colleagues(browser: Browser, store: RunningStore) -> None:
    """Whether that comes before or just after the click. An order only updates the figures."""
    item = new_item(store, stock=21)
    path = f"v1/items/{item}"
    with signed_in(browser, store, f"view=item&id={item}") as page:
        press(page, "Restock")
        enter(page, restock=-50)
        page.wait_for_selector('[name="restock"]:invalid')
        enter(page, restock=5)
        order(store, item)
        changes(page, 20, 25)
        with overtaken(page, path):
            store.write("PATCH", path, {"restock": 5})
        changes(page, 25, 30)
        page.locator(REVIEWED).check()
        store.write("PATCH", path, {"restock": 5})
        changes(page, 30, 35)
        page.locator(CONFIRM).click()
        inspect(page, "restock-again")
        assert store.get(path)["stock"] == 30
        page.locator(REVIEWED).check()
        agree(page)
    assert store.get(path)["stock"] == 35


@pytest.mark.parametrize("action", ["Open sale", "Close sale", "Save changes"])
def test_no_edit_overtakes_a_colleagues(browser: Browser, store: RunningStore, action: str) -> None:
    """The question returns with the colleague's price."""
    item = new_item(store, on_sale=action != "Open sale")
    with signed_in(browser, store, f"view=item&id={item}") as page:
        enter(page, price=5)
        press(page, action)
        with overtaken(page, f"v1/items/{item}"):
            theirs = store.write("PATCH", f"v1/items/{item}", {"price": 777})
        says(page, 'dialog [role="alert"]', "7.77")
    now = store.get(f"v1/items/{item}")
    assert (now["price"], now["on_sale"]) == (777, theirs["on_sale"])


def test_one_person_is_told_to_refund(browser: Browser, store: RunningStore) -> None:
    """Only the result of the request that cancelled the order names an amount."""
    item = new_item(store)
    first, second = (order(store, item)["number"] for _ in range(2))
    with signed_in(browser, store, f"view=order&id={first}") as page:
        press(page, "Cancel order")
        assert "12.50" not in page.locator("dialog:has(.warning:visible)").text_content()
        with overtaken(page, "cancel?*"):
            store.write("POST", f"v1/orders/{first}/cancel", {})
        reaches(page, NOTICE, "unchanged")
        assert "12.50" not in page.locator(NOTICE).text_content()
        page.goto(f"{store.address}?view=order&id={second}")
        press(page, "Cancel order")
        agree(page)
        says(page, NOTICE, "12.50")
        inspect(page, "refund")


def test_an_order_that_changes_during_the_question_is_kept(
    browser: Browser, store: RunningStore
) -> None:
    """A hold is paid, and then the order is replaced, while staff reduce or cancel it."""
    item = new_item(store)
    with signed_in(browser, store, "view=orders") as page:
        for action, path in (("Reduce", "v1/orders"), ("Cancel order", "cancel?*")):
            number = order(store, item, 2, hold_seconds=600)["number"]
            page.goto(f"{store.address}?view=order&id={number}")
            press(page, action)
            enter(page, **({"keep-0": 1} if action == "Reduce" else {}))
            with overtaken(page, path):
                store.write("POST", f"v1/orders/{number}/confirm", {})
            says(page, 'dialog [role="alert"]', "paid")
            assert store.get(f"v1/orders/{number}")["state"] == "confirmed"
        page.locator(REVIEWED).check()
        with overtaken(page, path):
            successor = order(store, item, replaces=number)["number"]
        says(page, BLOCKED, f"order {successor}")
        page.goto(f"{store.address}?view=order&id={successor}")
        press(page, "Cancel order")
        page.wait_for_selector(CONFIRM)
        store.write("POST", f"v1/orders/{successor}/cancel", {})
        page.wait_for_selector(BLOCKED)
        assert page.locator(CONFIRM).is_hidden()


def test_an_unfinalized_store_gets_no_conditions(browser: Browser, store: RunningStore) -> None:
    """Below level 6, items have no revisions."""
    hall = new_item(store, stock=100)
    item = new_item(store, stock=50, uses={hall: 1})
    order(store, item, 17)

    def downgrade(route: Any) -> None:
        sales = store.get(route.request.url.removeprefix(store.address))
        items = [each | {"taken": None, "revision": None} for each in sales["items"]]
        route.fulfill(json=sales | {"items": items})

    with signed_in(browser, store, f"view=item&id={item}") as page:
        page.route("**/v1/sales*", downgrade)
        enter(page, **{"units-1": 3})
        press(page, "Save changes")
        says(page, '[data-effect="occupancy"]', "34 ")
        with page.expect_request(lambda each: each.method == "PATCH") as sent:
            agree(page)
        assert sent.value.post_data_json == {"uses": {hall: 3}}
        follow(page, "Sale")
        says(page, ".capacity", "finalized")
        page.unroute_all(behavior="wait")


def test_an_item_goes_on_sale_after_a_question(browser: Browser, store: RunningStore) -> None:
    """A window that ends before its start is explained in local time."""
    with signed_in(browser, store, "view=item", timezone_id="Europe/Berlin") as page:
        window = {"sale_starts_at": "2040-03-01T10:00", "sale_ends_at": "2040-03-01T08:00"}
        describe_item(page, "goods", item="asked", price=29900, stock=5, **window)
        press(page, "Create item")
        says(page, "form .said", "10:00")
        enter(page, sale_ends_at="")
        press(page, "Create item")
        says(page, "dialog", "29,900.00")
        inspect(page, "create")
        assert store.get("v1/items/asked")["status"] == 404
        agree(page)
        figures_are(page, Remaining="5")


def test_unsaved_edits_do_not_vanish(browser: Browser, store: RunningStore) -> None:
    """Opening the sale, a link, the Back button and unloading the page all warn."""
    item = new_item(store, on_sale=False)
    unloads = "dispatchEvent(new Event('beforeunload', {cancelable: true}))"
    with signed_in(browser, store, f"view=items&q={item}") as page:
        follow(page, item)
        assert page.evaluate(unloads)
        enter(page, price=99)
        assert not page.evaluate(unloads)
        press(page, "Open sale")
        says(page, "dialog .warning", "Price")
        page.keyboard.press("Escape")
        for leave in (page.go_back, lambda: follow(page, "Orders")):
            page.wait_for_selector("dialog", state="detached")
            leave()
            press(page, "Keep editing")
            page.wait_for_url(f"**id={item}")
            assert page.locator('[name="price"]').input_value() == "99"
        page.go_back()
        page.locator(CONFIRM).click()
        says(page, "h1", "Items")
        assert page.evaluate(unloads)


def test_a_download_shows_one_ledger_position(browser: Browser, store: RunningStore) -> None:
    """An order is replaced between two pages."""
    item = new_item(store, stock=300)
    first, *_ = [order(store, item)["number"] for _ in range(300)]

    def replace_first(route: Any) -> None:
        order(store, item, replaces=first)
        route.continue_()

    with signed_in(browser, store, "view=orders") as page:
        page.route("**/orders.csv?*", replace_first, times=1)
        with page.expect_download() as download:
            press(page, "Download CSV")
        with Path(download.value.path()).open(encoding="utf-8-sig") as file:
            rows = [(each["item"], each["state"]) for each in csv.DictReader(file)]
    assert rows.count((item, "confirmed")) == 300
