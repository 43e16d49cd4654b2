"""An organizer runs an event from its rooms' pages, by titles alone."""

import re
from typing import Any

import pytest

from tests.browser.browsing import PHONE, SCREEN, Browser, picture, says
from tests.browser.running_store import RunningStore
from tests.browser.staff import test_staff
from tests.browser.staff.staff import READY, REVIEWED, TOO_WIDE, agree, enter, figures_are
from tests.browser.staff.test_event import add_room
from tests.browser.staff.test_staff import order, signed_in

store = test_staff.store
PAST, FUTURE = "2001-01-01T00:00:00.000Z", "2040-01-01T00:00:00.000Z"


def click(page: Any, name: str, role: str = "button") -> None:
    """Click the first control with this name."""
    page.get_by_role(role, name=name, exact=True).first.click()


def shown_id(page: Any) -> str:
    """Wait for an item's page, and return the id in its address."""
    page.wait_for_selector(".tiles dd")
    return str(page.evaluate("new URLSearchParams(location.search).get('id')"))


def propose_room(page: Any, title: str) -> None:
    """Open the dialog for a new room of 40 seats."""
    click(page, "Items", "link")
    click(page, "Add item", "link")
    page.check("#kind-room")
    enter(page, title=title, capacity=40)
    click(page, "Create item")
    page.wait_for_selector(READY)


def visit(page: Any, title: str) -> None:
    """Find an item by its title, and open its page."""
    click(page, "Items", "link")
    page.fill("#q", title)
    click(page, "Search")
    page.wait_for_url("**q=*")
    click(page, title, "link")


def filter_orders(page: Any, title: str, item: str) -> None:
    """Type a wrong title and then the right one in capitals, and wait for its only order."""
    click(page, "Orders", "link")
    page.fill("#item", f"{title} (no such)")
    click(page, "Search")
    page.wait_for_selector("#item:invalid")
    page.fill("#item", title.upper())
    click(page, "Search")
    page.wait_for_url(f"**item={item}*")
    page.wait_for_selector(f'tbody tr:only-child:has-text("{title}")')
    page.wait_for_function("title => document.querySelector('#item').value === title", arg=title)


def open_tickets(page: Any, *items: str) -> None:
    """Press a room's Open sale, and select these ticket types."""
    click(page, "Open sale")
    for item in items:
        page.check(f'dialog [name="open-{item}"]')


def on_sale(store: RunningStore, *items: str) -> list[bool]:
    """Whether each item is switched on."""
    return [store.get(f"v1/items/{each}")["on_sale"] for each in items]


@pytest.mark.parametrize(("size", "year"), [(SCREEN, 2041), (PHONE, 2042)])
def test_two_days_and_a_pass_need_no_id(
    browser: Browser, store: RunningStore, size: dict[str, int], year: int
) -> None:
    """The organizer creates the event, opens it, sells, and closes Sunday."""
    sat, sun, day, both = (f"{x} {year}" for x in ("Saturday", "Sunday", "Day ticket", "Pass"))
    ids = {}
    with signed_in(browser, store, "view=items") as page:
        page.set_viewport_size(size)

        def look(step: str) -> None:
            picture(page, f"event-{step}-{size['width']}", whole=not page.locator(READY).count())
            assert not re.findall(rf"\S+-{year}", page.inner_text("body")), step
            assert page.evaluate(TOO_WIDE) == [], step

        for title in (sat, sun):
            propose_room(page, title)
            assert page.locator("dialog dt").all_inner_texts() == ["Title", "Capacity", title]
            look("new-room")
            agree(page)
            ids[title] = shown_id(page)
        for title, price in ((day, 30), (both, 50)):
            visit(page, sat)
            click(page, "Add ticket type", "link")
            page.wait_for_selector("#kind-ticket:checked")
            enter(page, title=title, price=price)
            page.uncheck('[name="on_sale"]')
            if title == both:
                click(page, "Add a row")
                page.select_option("#used-2", label=sun)
            look("ticket-form")
            click(page, "Create item")
            page.wait_for_selector(READY)
            look("new-ticket")
            agree(page)
            ids[title] = shown_id(page)
        visit(page, sat)
        open_tickets(page, ids[day])
        says(page, "dialog:has(button:enabled:not(.quiet)) .hint", sun)
        look("open")
        agree(page)
        visit(page, sun)
        open_tickets(page, ids[both])
        agree(page)
        assert on_sale(store, *ids.values()) == [False, False, True, True]
        visit(page, sat)
        order(store, ids[day], 3)
        order(store, ids[both], 2)
        figures_are(page, Occupied="5", Revenue="190.00")
        fields = page.locator("form input:visible").all()
        assert [each.get_attribute("name") for each in fields] == ["title", "limit_per_customer"]
        look("room")
        visit(page, sun)
        click(page, "Close sale")
        says(page, "dialog .elsewhere", sat)
        look("close")
        agree(page)
        page.wait_for_selector('button:text-is("Open sale"):focus')
        assert on_sale(store, *ids.values()) == [False, False, True, False]
        visit(page, sat)
        page.get_by_role("button", name="Close sale").wait_for()
        page.click(".command summary")
        says(page, ".command .warning", sun)
        click(page, "Sale", "link")
        says(page, "#current a", day)
        look("sale")
        filter_orders(page, day, ids[day])
        look("orders")


def test_derived_ids_are_valid_and_unused(browser: Browser, store: RunningStore) -> None:
    """Titles may repeat, be long, or have accents or no Latin letters."""
    ids = []
    with signed_in(browser, store, "view=items") as page:
        for title in ("Große Bühne!", "Große Bühne!", "土曜日", "日曜日", "Long " * 20 + "day"):
            propose_room(page, title)
            assert page.locator(".namesake").count() == (len(ids) == 1)
            agree(page)
            ids.append(shown_id(page))
            assert store.get(f"v1/items/{ids[-1]}")["title"] == title
        says(page, '[aria-label="Ticket types"] .empty', "No")
        assert page.get_by_role("button", name=re.compile("sale")).count() == 0
    assert ids[:2] == ["grosse-buhne", "grosse-buhne-2"]


def test_a_room_closes_every_type_and_keeps_their_times(
    browser: Browser, store: RunningStore
) -> None:
    """One type is added during the question, and the room is itself on sale."""
    add_room(store, "tent", "early", "late", *(rows := [f"row-{x}" for x in range(30)]))
    edits = [{"item": "early", "sale_ends_at": PAST}, {"item": "late", "sale_starts_at": FUTURE}]
    store.write("PATCH", "v1/items", {"items": [*edits, {"item": "tent", "on_sale": True}]})
    with signed_in(browser, store, "view=item&id=tent") as page:
        page.wait_for_selector('[name="on_sale"]:checked')
        click(page, "Close sale")
        says(page, "dialog .warning", "direct sale")
        store.write("POST", "v1/items", {"item": "extra", "price": 100, "uses": {"tent": 1}})
        page.check(REVIEWED)
        agree(page)
        assert not any(on_sale(store, "late", "extra", *rows))
        click(page, "Close direct sale")
        agree(page)
        click(page, "Open sale")
        page.click(".ticket-choice button")  # all but the ended one
        agree(page)
    assert all(on_sale(store, "late", "extra", *rows))
    assert on_sale(store, "tent") == [False]
    assert store.get("v1/items/early")["sale_ends_at"] == PAST
    assert store.get("v1/items/late")["sale_starts_at"] == FUTURE


def test_too_many_types_are_not_closed_in_part(browser: Browser, store: RunningStore) -> None:
    """The dialog names another way instead."""
    add_room(store, "stadium", *(f"seat-{number}" for number in range(501)))
    with signed_in(browser, store, "view=item&id=stadium") as page:
        click(page, "Close sale")
        says(page, 'dialog [data-state="rejected"]', "import")
        assert page.locator(f"{READY}:visible").count() == 0


def test_a_pass_opens_with_the_last_of_its_rooms(browser: Browser, store: RunningStore) -> None:
    """The other day may have been called off. The list of items cannot switch a room itself."""
    add_room(store, "first-day", "first", on_sale=False)
    add_room(store, "second-day", "second", on_sale=False)
    both = {"item": "both", "price": 1, "uses": {"first-day": 1, "second-day": 1}, "on_sale": False}
    store.write("POST", "v1/items", both)
    with signed_in(browser, store, "view=item&id=first-day") as page:
        open_tickets(page, "first")
        says(page, "dialog .hint", "second-day")
        agree(page)
        assert on_sale(store, "first", "second", "both") == [True, False, False]
        open_tickets(page, "both")
        says(page, "dialog .waiting.warning", "second-day")
        page.goto(f"{store.address}?view=item&id=second-day")
        open_tickets(page, "second", "both")
        agree(page)
        assert on_sale(store, "first", "second", "both") == [True, True, True]
        page.goto(f"{store.address}?view=items&q=second")
        says(page, "tbody", "Room")
        assert [x.get_attribute("value") for x in page.locator("tbody input").all()] == ["second"]


def test_free_goods_run_no_event(browser: Browser, store: RunningStore) -> None:
    """An included lunch keeps its whole form, and no ticket admits to it."""
    add_room(store, "studio")
    lunch = {"item": "lunch", "price": 0, "stock": 50, "on_sale": False}
    catered = {"item": "catered", "price": 1, "uses": {"studio": 1, "lunch": 1}}
    store.write("POST", "v1/items", {"items": [lunch, catered]})
    with signed_in(browser, store, "view=item&id=lunch") as page:
        page.get_by_role("button", name="Open sale").wait_for()
        assert page.locator('[name="price"]').is_visible()
        assert page.get_by_role("button", name="Close sale").count() == 0
        page.goto(f"{store.address}?view=item&id=studio")
        says(page, '[aria-label="Ticket types"] a', "catered")
        assert page.locator(".elsewhere").count() == 0


def test_only_a_capacity_without_uses_makes_a_room(browser: Browser, store: RunningStore) -> None:
    """A ticket with an own limit and a free item with a stock are no rooms, on any page."""
    add_room(store, "disputed-hall", "disputed-ticket", capacity=30)
    badge = {"item": "disputed-badge", "price": 0, "stock": 50, "on_sale": False}
    visitor = {"item": "disputed-visitor", "price": 1, "uses": {"disputed-badge": 1}}
    store.write("POST", "v1/items", {"items": [badge, visitor]})
    with signed_in(browser, store, "view=items&q=disputed") as page:
        says(page, "tbody", "Shared stock")
        boxes = [each.get_attribute("value") for each in page.locator("tbody input").all()]
        assert boxes == ["disputed-ticket", "disputed-badge", "disputed-visitor"]
        picture(page, "staff-rooms-and-goods")
        for item in ("disputed-ticket", "disputed-badge"):
            page.goto(f"{store.address}?view=item&id={item}")
            page.wait_for_selector(".command")  # it appears after the ticket types
            assert page.locator('[aria-label="Guest list"]').is_hidden()
        page.goto(f"{store.address}?view=item&id=disputed-visitor")
        page.wait_for_selector('[label="Goods"] [value="disputed-badge"]', state="attached")
