"""New and existing tickets choose their rooms and goods in one list."""

from typing import Any
from unittest.mock import ANY

from tests.browser.browsing import Browser, says
from tests.browser.running_store import RunningStore
from tests.browser.shopping import create
from tests.browser.staff import test_staff
from tests.browser.staff.staff import (
    agree,
    choose,
    choose_uses,
    describe_item,
    enter,
    figures_are,
    inspect,
    press,
)
from tests.browser.staff.test_item_previews import SAVE, add
from tests.browser.staff.test_staff import MARKUP, new_item, signed_in

store = test_staff.store


def saved(page: Any) -> Any:
    """Save the form, and return the body of its request."""
    press(page, SAVE)
    with page.expect_request(lambda each: each.method == "PATCH") as sent:
        agree(page)
    return sent.value.post_data_json


def test_two_rows_of_a_room_take_two_seats(browser: Browser, store: RunningStore) -> None:
    """The ticket also has a lunch, which alone is not enough for a ticket."""
    add(store, "studio", capacity=10, title=MARKUP)
    create(store, "lunch", stock=100)
    with signed_in(browser, store, "view=item") as page:
        describe_item(page, "ticket", "lunch", item="couple", price=30)
        press(page, "Create item")
        page.wait_for_selector(".use select:focus:invalid")
        for row in (1, 2):
            press(page, "Add a row")
            choose(page, "studio", row=row)
        inspect(page, "new-ticket-uses")
        press(page, "Create item")
        agree(page)
        figures_are(page, Remaining="5")
    assert store.get("v1/items/couple")["uses"] == {"studio": 2, "lunch": 1}


def test_a_second_day_changes_only_the_uses(browser: Browser, store: RunningStore) -> None:
    """A ticket is not among the choices, and an edit of another field keeps the rows."""
    for room in ("sat", "sun"):
        add(store, room, capacity=40)
    add(store, "pass", price=50, uses={"sat": 1}, capacity=9, limit_per_customer=2)
    with signed_in(browser, store, "view=item&id=pass") as page:
        choose_uses(page, {"sun": 1, "sat": 1})
        assert page.locator('option[value="pass"]').count() == 0
        assert saved(page) == {"uses": {"sat": 1, "sun": 1}, "if_revision": ANY}
        enter(page, price=60)
        assert saved(page) == {"price": 6000, "if_revision": ANY}


def test_the_last_row_needs_an_own_limit(browser: Browser, store: RunningStore) -> None:
    """The message, the button, the dialog and the figure have one name for it."""
    add(store, "cellar", capacity=40)
    add(store, "youth", price=5, uses={"cellar": 1})
    with signed_in(browser, store, "view=item&id=youth") as page:
        press(page, "Set own limit")
        enter(page, capacity=3)
        says(page, "dialog dt", "Own limit")
        press(page, "Cancel")
        choose_uses(page, {})
        press(page, SAVE)
        says(page, 'dialog [data-state="rejected"]', "“Own limit”")
        press(page, "Keep editing")
        says(page, "form .said", "“Own limit”")
        press(page, "Set own limit")
        enter(page, capacity=3)
        agree(page)
        figures_are(page, Own="3")
        assert saved(page) == {"uses": {}, "if_revision": ANY}


def test_a_large_catalog_is_searched(browser: Browser, store: RunningStore) -> None:
    """The choices stay few, and a search keeps what is already chosen."""
    add(store, "attic", capacity=40)
    ticket = new_item(store, uses={"attic": 1})
    for batch in range(3):
        create(store, *(f"mug-{batch}-{number}" for number in range(900)))
    add(store, "roof", capacity=40)
    with signed_in(browser, store, f"view=item&id={ticket}") as page:
        choose_uses(page, {"attic": 1, "roof": 1})
        assert page.locator("#used-1 option").count() < 200
        press(page, "Add a row")
        enter(page, **{"find-used": "mug-1-450"})
        page.keyboard.press("Enter")
        choose(page, "mug-1-450", 2, row=2)
        inspect(page, "uses-search")
        assert saved(page)["uses"] == {"attic": 1, "roof": 1, "mug-1-450": 2}


def test_goods_with_uncounted_units_ask_for_a_choice(browser: Browser, store: RunningStore) -> None:
    """The form names the setting to turn on."""
    for name in ("tour", "walk", "bus"):
        create(store, name, stock=10)
    store.write("POST", "v1/orders", {"item": "walk", "quantity": 1})
    gift = {"item": "bus", "deduct_earlier_sales": False}
    store.write("PATCH", "v1/items", {"items": [{"item": "walk", "uses": {"bus": 1}}, gift]})
    with signed_in(browser, store, "view=item&id=tour") as page:
        choose_uses(page, {"bus": 1})
        press(page, SAVE)
        says(page, "[data-state=rejected]", "deduct_earlier_sales for bus")
