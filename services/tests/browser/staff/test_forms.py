"""A form sends only what differs from what it loaded, and offers only what can work."""

from unittest.mock import ANY

import pytest

from tests.browser.browsing import CONFIRM, says
from tests.browser.staff import test_staff
from tests.browser.staff.staff import READY, agree, describe_item, enter, figures_are, press
from tests.browser.staff.test_event import add_room
from tests.browser.staff.test_item_uses import saved
from tests.browser.staff.test_staff import new_item, order, signed_in

store = test_staff.store


@pytest.mark.parametrize(
    ("field", "typed", "restored"),
    [("units-1", 3, 1), ("price", 99, "12.5"), ("limit_per_customer", 5, "")],
)
def test_a_restored_field_keeps_a_colleagues_change(browser, store, field, typed, restored):
    """The colleague saves while the field is edited. A price is restored in another spelling."""
    hall = new_item(store)
    item = new_item(store, uses={hall: 1})
    theirs = {"title": "Theirs", "uses": {hall: 2}, "price": 700, "limit_per_customer": 4}
    with signed_in(browser, store, f"view=item&id={item}") as page:
        enter(page, **{field: typed})
        store.write("PATCH", f"v1/items/{item}", theirs)
        says(page, "h1", "Theirs")
        enter(page, **{field: restored}, topic="mine")
        assert saved(page) == {"topic": "mine", "if_revision": ANY}
    assert theirs.items() <= store.get(f"v1/items/{item}").items()


def test_a_restored_capacity_keeps_a_colleagues_change(browser, store):
    """The dialog has nothing to save, and shows the colleague's number."""
    add_room(store, "loft")
    with signed_in(browser, store, "view=item&id=loft") as page:
        press(page, "Resize")
        enter(page, capacity=210)
        page.wait_for_selector(READY)
        enter(page, capacity=200)
        store.write("PATCH", "v1/items/loft", {"capacity": 150})
        says(page, 'dialog [role="alert"]', "150")
        assert page.input_value('dialog [name="capacity"]') == "150"
        assert page.locator(READY).count() == 0


def test_a_title_of_spaces_is_an_error(browser, store):
    """The form of a new item and that of an existing one both stop at the field."""
    item = new_item(store)
    with signed_in(browser, store, "view=item") as page:
        describe_item(page, "goods", title="  ", price=1, stock=1)
        press(page, "Create item")
        page.wait_for_selector('[name="title"]:focus:invalid')
        enter(page, title="Mug")
        press(page, "Create item")
        agree(page)
        page.goto(f"{store.address}?view=item&id={item}")
        enter(page, title="\N{NO-BREAK SPACE} ")
        press(page, "Save changes")
        page.wait_for_selector('[name="title"]:focus:invalid')


def test_a_stored_blank_title_prevents_no_other_edit(browser, store):
    """Earlier releases accepted such titles."""
    item = new_item(store)

    def blank(route):
        sales = store.get(route.request.url.removeprefix(store.address))
        sales["items"][0]["item"]["title"] = " "
        route.fulfill(json=sales)

    with signed_in(browser, store, "view=orders") as page:
        page.route("**/v1/sales*", blank)
        page.goto(f"{store.address}?view=item&id={item}")
        enter(page, price=2)
        assert saved(page) == {"price": 200, "if_revision": ANY}
        page.unroute_all(behavior="wait")


def test_an_exceeded_own_limit_gets_its_own_advice(browser, store):
    """Another room would not help, in the dialog, on the ticket's page or on the Sale page."""
    add_room(store, "annex", "student")
    order(store, "student", 5)
    with signed_in(browser, store, "view=item&id=student") as page:
        press(page, "Set own limit")
        enter(page, capacity=3)
        advice = [page.inner_text('dialog [data-effect="overfull"]')]
        page.check('dialog [name="reviewed"]')
        agree(page)
        figures_are(page, Own="3")
        advice.append(page.inner_text("main .stack > .warning:visible"))
        page.goto(f"{store.address}?view=sale")
        advice.append(page.inner_text("#problems .warning"))
    for text in advice:
        assert "raise" in text.lower()
        assert not {"room", "room,", "moved."} & {*text.split()}


@pytest.mark.parametrize("action", ["Confirm", "Cancel order"])
def test_an_expired_hold_cannot_be_kept(browser, store, action):
    """It expires during the question. The dialog can then only be closed."""
    with signed_in(browser, store, "view=orders") as page:
        hold = order(store, new_item(store), 2, hold_seconds=600)
        path = f"v1/orders/{hold['number']}"
        page.goto(f"{store.address}?view=order&id={hold['number']}")
        press(page, action)
        page.wait_for_selector(f"{CONFIRM}:visible")
        page.route(f"**/{path}", lambda route: route.fulfill(json=hold | {"state": "expired"}))
        page.wait_for_selector('dialog [data-state="rejected"]')
        assert page.locator("dialog button:visible").all_inner_texts() == ["Close"]
        press(page, "Close")
        page.wait_for_selector('.badge[data-state="expired"]')
        assert page.locator("main button:visible").count() == 0
