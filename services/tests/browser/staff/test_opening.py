"""Open sale opens the tickets that staff choose, and names the closed rooms that they use."""

import pytest

from tests.browser.browsing import CONFIRM, says
from tests.browser.staff import test_staff
from tests.browser.staff.staff import READY, REVIEWED, agree, inspect, press
from tests.browser.staff.test_event import add_room
from tests.browser.staff.test_room_sale import FUTURE, PAST, click, on_sale
from tests.browser.staff.test_staff import order, signed_in

store = test_staff.store
CHOICES = ".ticket-choice input"


def test_a_paused_sale_resumes_without_its_withdrawn_tickets(browser, store):
    """The page cannot tell them from the paused ones, so it preselects none."""
    add_room(store, "hall", "regular", "mistake", "tour")
    store.write("PATCH", "v1/items/mistake", {"on_sale": False})
    order(store, "tour")
    store.run("cancel-item", "tour", "--yes")
    with signed_in(browser, store, "view=item&id=hall") as page:
        press(page, "Close sale")
        agree(page)
        press(page, "Open sale")
        page.wait_for_selector(f"{CONFIRM}:visible")
        assert [each.is_checked() for each in page.locator(CHOICES).all()] == [False] * 3
        assert page.locator(READY).count() == 0
        page.get_by_label("regular").press("Space")
        agree(page)
    assert on_sale(store, "regular", "mistake", "tour") == [True, False, False]


def test_closing_a_room_also_stops_late_payments_for_its_ended_tickets(browser, store):
    """A late payment ignores a sale's end, but needs `on_sale`."""
    add_room(store, "annex", "ended", "selling")
    store.write("PATCH", "v1/items/ended", {"sale_ends_at": PAST})
    with signed_in(browser, store, "view=item&id=annex") as page:
        press(page, "Close sale")
        agree(page)
    assert on_sale(store, "ended", "selling") == [False, False]


def test_only_the_chosen_ticket_loses_its_end(browser, store):
    """The whole sale has ended, and staff open its last tier for latecomers."""
    add_room(store, "club", "bird", "last", sale_ends_at=PAST)
    with signed_in(browser, store, "view=item&id=club") as page:
        press(page, "Open sale")
        page.wait_for_selector(f"{CONFIRM}:visible")
        assert [each.is_checked() for each in page.locator(CHOICES).all()] == [False] * 2
        page.get_by_label("last").check()
        page.wait_for_selector(READY)
        inspect(page, "open-choice")
        agree(page)
    assert store.get("v1/items/bird")["sale_ends_at"] == PAST
    assert order(store, "last")["state"] == "confirmed"


def test_a_scheduled_ticket_can_start_now(browser, store):
    """The other one keeps its start."""
    add_room(store, "barn", "presale", "general", sale_starts_at=FUTURE)
    with signed_in(browser, store, "view=item&id=barn") as page:
        press(page, "Open sale")
        page.get_by_label("presale").check()
        agree(page)
    assert store.get("v1/items/general")["sale_starts_at"] == FUTURE
    assert order(store, "presale")["state"] == "confirmed"


@pytest.mark.parametrize("view", ["item", "items"])
def test_a_pass_names_its_closed_day(browser, store, view):
    """The other day closes during the question, which then needs a new decision."""
    sat, sun, both = (f"{view}.{each}" for each in ("sat", "sun", "both"))
    add_room(store, sat, f"{sat}-day")
    add_room(store, sun, f"{sun}-day", on_sale=False)
    closed = {"item": both, "price": 1, "uses": {sat: 1, sun: 1}, "on_sale": False}
    store.write("POST", "v1/items", closed)
    with signed_in(browser, store, f"view={view}&id={both}&q={both}") as page:
        if view == "items":
            page.get_by_label(f"Select {both}").check()
        click(page, "Open sale")
        page.wait_for_selector(READY)
        [warning] = page.locator("dialog .warning:visible").all_inner_texts()
        assert sun in warning
        assert sat not in warning
        store.write("PATCH", f"v1/items/{sat}-day", {"on_sale": False})
        says(page, "dialog .warning", sat)
        page.check(REVIEWED)
        agree(page)
    assert on_sale(store, both, f"{sun}-day") == [True, False]
