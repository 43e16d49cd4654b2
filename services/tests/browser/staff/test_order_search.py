"""Staff find orders by what they have in hand, and download what the page shows."""

import csv
from datetime import datetime, timedelta

from tests.browser.browsing import says
from tests.browser.shopping import create
from tests.browser.staff import test_staff
from tests.browser.staff.staff import enter, follow, inspect, rows_are
from tests.browser.staff.test_staff import new_item, order, signed_in

store = test_staff.store
ZONE = {"timezone_id": "Asia/Kathmandu"}


def search(page, *numbers, **fields):
    """Search, and wait for exactly these orders."""
    enter(page, **fields)
    page.keyboard.press("Enter")
    shows(page, *numbers)


def shows(page, *numbers):
    rows_are(page, *(f"#{number}" for number in numbers))


def downloaded(page):
    with page.expect_download() as started:
        page.get_by_role("button", name="Download CSV").click()
    return list(csv.DictReader(started.value.path().read_text("utf-8-sig").splitlines()))


def numbers_in(rows):
    return [int(row["order"]) for row in rows]


def test_a_payments_reference_finds_its_orders(browser, store):
    """A transfer keeps the reference. A customer that contains it is one link away."""
    item, reference = new_item(store), 'pi_3Q&x="1"'
    paid = order(store, item, customer="payer", reference=reference)["number"]
    similar = order(store, item, customer=f"{reference}-2", reference=f"{reference}-2")["number"]
    moved = order(store, item, customer="friend", replaces=paid)["number"]
    with signed_in(browser, store, "view=orders", "read") as page:
        search(page, moved, paid, q=f" {reference} ")
        assert numbers_in(downloaded(page)) == [moved, paid]
        inspect(page, "orders-by-reference")
        page.locator("footer a[href*='part=']").click()
        shows(page, moved, similar, paid)
        assert numbers_in(downloaded(page)) == [moved, similar, paid]


def test_a_part_of_a_customer_finds_its_orders_on_every_page(browser, store):
    item = new_item(store, stock=99)
    order(store, item, customer="someone else")
    numbers = [order(store, item, customer=f"Zoë.Müller-{n}")["number"] for n in range(27)][::-1]
    with signed_in(browser, store, "view=orders", "read") as page:
        search(page, *numbers[:25], q="MÜLL")
        follow(page, "Older orders")
        shows(page, *numbers[25:])
        assert numbers_in(downloaded(page)) == numbers
        follow(page, "Zoë.Müller-1")
        shows(page, numbers[-2])


def test_a_part_of_a_title_finds_the_orders_of_more_items_than_fit_a_request(browser, store):
    """The last order has the first and the last item, and appears once."""
    seats = [f"box-{number}" for number in range(30)]
    for seat in seats:
        create(store, seat, title=f"Opera {seat.upper()}, row A")
    order(store, new_item(store, title="Programme", topic="opera"))
    numbers = [order(store, seat)["number"] for seat in reversed(seats)]
    lines = [{"item": seat, "quantity": 1} for seat in (seats[0], seats[-1])]
    numbers.append(store.write("POST", "v1/orders", {"lines": lines})["number"])
    numbers.reverse()
    with signed_in(browser, store, "view=orders", "read") as page:
        search(page, *numbers[:25], item="oPERa")
        assert numbers_in(downloaded(page)) == [numbers[0], *numbers]
        follow(page, "Older orders")
        shows(page, *numbers[25:])
        assert page.input_value("#item") == "oPERa"


def test_an_exact_title_finds_only_its_item_and_a_failed_search_is_not_empty(browser, store):
    days = [order(store, new_item(store, title=f"Day {day}"))["number"] for day in (1, 10)]
    with signed_in(browser, store, "view=orders", "read") as page:
        page.route("**/v1/items?*", lambda route: route.abort())
        enter(page, item="Day")
        page.keyboard.press("Enter")
        page.wait_for_selector("#item:invalid")
        page.unroute("**/v1/items?*")
        page.keyboard.press("Enter")
        shows(page, *days[::-1])
        search(page, days[0], item="day 1")
        page.locator("footer a:not([href*='item='])").click()
        shows(page, *days[::-1])


def test_a_download_has_the_rows_titles_and_times_of_its_page(browser, store):
    """The text is an order's number, and also a customer's id."""
    item = new_item(store, title='=Gala, "late"')
    numbered = order(store, item, customer="a, b")
    text = str(numbered["number"])
    older, newer = (order(store, item, customer=text)["number"] for _ in range(2))
    with signed_in(browser, store, "view=orders", "read", **ZONE) as page:
        search(page, numbered["number"], newer, older, q=text)
        rows = downloaded(page)
    assert numbers_in(rows) == [numbered["number"], newer, older]
    assert (rows[0]["customer"], rows[0]["title"]) == ("a, b", '\'=Gala, "late"')
    assert rows[0]["cancelled_at"] == ""
    for column in "placed_at", "confirmed_at":
        at = datetime.fromisoformat(rows[0][column])
        assert at.utcoffset() == timedelta(hours=5, minutes=45)
        assert at == datetime.fromisoformat(numbered["committed_at"]).replace(microsecond=0)


def test_a_guest_list_of_many_ticket_types_downloads_in_the_order_of_its_page(browser, store):
    seats = [f"seat-{number}" for number in range(30)]
    items = [
        {"item": seat, "title": seat.title(), "price": 1, "uses": {"hall": 1}} for seat in seats
    ]
    store.write("POST", "v1/items", {"items": [{"item": "hall", "capacity": 30}, *items]})
    numbers = [order(store, seat)["number"] for seat in reversed(seats)]
    with signed_in(browser, store, "view=item&id=hall", "read") as page:
        says(page, ".guests", f"#{numbers[24]}")
        shown = page.locator(".guests tbody th").all_text_contents()
        rows = downloaded(page)
    assert [f"#{number}" for number in numbers_in(rows)[:25]] == shown
    assert [row["title"] for row in rows] == [seat.title() for seat in reversed(seats)]


def test_later_pages_keep_the_first_pages_instant_until_refresh(browser, store):
    """A guest on the second page transfers a ticket, whose new order belongs on the first."""
    store.write("POST", "v1/items", {"item": "paged-hall", "capacity": 99})
    item = new_item(store, stock=99, uses={"paged-hall": 1})
    numbers = [order(store, item)["number"] for _ in range(27)]
    with signed_in(browser, store, "view=orders&item=paged-hall&state=confirmed", "read") as page:
        shows(page, *numbers[:1:-1])
        order(store, item, replaces=numbers[0])
        follow(page, "Older orders")
        shows(page, numbers[1], numbers[0])
        page.get_by_role("button", name="Refresh").click()
        shows(page, numbers[1])
