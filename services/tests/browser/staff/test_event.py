"""Staff report on an event, see what they owe, and copy commands for what the pages cannot do."""

import csv
import shlex
from typing import Any

from tests.browser.browsing import CONFIRM, Browser, ordered, says
from tests.browser.running_store import RunningStore
from tests.browser.shopping import CHECKOUT, HOLD, RECEIPT, card, fill_cart, order_is, search
from tests.browser.staff import test_staff
from tests.browser.staff.staff import figures_are, inspect
from tests.browser.staff.test_staff import MARKUP, new_item, order, signed_in
from tests.support.processes.up_process import run_apart

store = test_staff.store
GUESTS, TYPES = '[aria-label="Guest list"]', '[aria-label="Ticket types"]'
GUEST = f"={MARKUP},"


def add_room(store: RunningStore, room: str, *tickets: str, **fields: object) -> None:
    """Create a room of 200 seats, and ticket types for 39.00 without a limit of their own."""
    types = [{"item": each, "price": 3900, "uses": {room: 1}, **fields} for each in tickets]
    store.write("POST", "v1/items", {"items": [{"item": room, "capacity": 200}, *types]})


def buy(store: RunningStore, lines: dict[str, int], **fields: object) -> int:
    """Place an order, and return its number."""
    cart = [{"item": item, "quantity": units} for item, units in lines.items()]
    number: int = store.write("POST", "v1/orders", {"lines": cart, **fields})["number"]
    return number


def guests(page: Any, *numbers: int) -> list[list[str]]:
    """Wait until the guest list has exactly these orders, and return its other cells."""
    shown = f"[...document.querySelectorAll('{GUESTS} tbody th')].map(th => th.innerText.slice(1))"
    page.wait_for_function(f"wanted => String({shown}) === String(wanted)", arg=list(numbers))
    return [row.locator("td").all_inner_texts() for row in page.locator(f"{GUESTS} tbody tr").all()]


def download(page: Any) -> list[dict[str, str]]:
    """The rows of the guest list's file."""
    with page.expect_download() as started:
        page.locator(GUESTS).get_by_text("Download CSV").click()
    return list(csv.DictReader(started.value.path().read_text("utf-8-sig").splitlines()))


def run_shown(page: Any, store: RunningStore, *options: str, **edits: str) -> None:
    """Run the page's commands with more options, after replacing the words in `edits`."""
    page.locator(".command summary").click()
    text = page.locator(".command code").inner_text()
    for old, new in edits.items():
        text = text.replace(old, new)
    for command in text.split("&&"):
        token = str(store.data / "manage-token")
        run_apart(*shlex.split(command)[1:], "--token-file", token, *options)


def test_a_room_reports_only_its_own_tickets(browser: Browser, store: RunningStore) -> None:
    """Other lines, holds and cancelled orders do not count, and a ticket type moves its guests."""
    add_room(store, "hall", "adult", "007", title=MARKUP)
    add_room(store, "annex", "poetry")
    mixed = buy(store, {"adult": 4, new_item(store, price=7700): 1}, customer=GUEST)
    plain, moving = buy(store, {"007": 2}), buy(store, {"poetry": 1})
    buy(store, {"adult": 1}, hold_seconds=600)
    store.write("POST", f"v1/orders/{buy(store, {'adult': 3})}/cancel", {})
    with signed_in(browser, store, "view=item&id=hall") as page:
        figures_are(page, Revenue="234.00", Occupied="7")
        assert page.locator(f"{TYPES} tbody tr").count() == 2
        cells = guests(page, mixed, plain)
        assert [cells[0][0], *(row[-1] for row in cells)] == [GUEST, "156.00", "78.00"]
        rows = [(row["customer"], row["item"], row["amount"]) for row in download(page)]
        assert rows == [(f"'{GUEST}", "adult", "156.00"), ("", "'007", "78.00")]
        page.locator(".command summary").click()
        inspect(page, "room")

        moves = [{"item": "poetry", "uses": {"hall": 1}}, {"item": "007", "uses": {"annex": 1}}]
        store.write("PATCH", "v1/items", {"items": moves})
        figures_are(page, Revenue="195.00")
        guests(page, mixed, moving)


def test_a_room_with_many_ticket_types_and_guests(browser: Browser, store: RunningStore) -> None:
    """An order of distant ticket types is listed once, and direct orders of the room count."""
    tickets = [f"row-{number}" for number in range(30)]
    add_room(store, "arena", *tickets)
    store.write("PATCH", "v1/items/arena", {"price": 100, "on_sale": True})
    numbers = [buy(store, {"row-0": 1, "row-29": 1}), buy(store, {"arena": 1})]
    numbers += [buy(store, {each: 1}) for each in reversed(tickets)]
    store.write("PATCH", "v1/items/arena", {"on_sale": False})
    with signed_in(browser, store, "view=item&id=arena") as page:
        figures_are(page, Revenue="1,249.00")
        assert page.locator(f"{TYPES} tbody tr").count() == 30
        assert guests(page, *numbers[:25])[0][-1] == "78.00"
        page.locator(GUESTS).get_by_text("Next page").click()
        guests(page, *numbers[25:])
        assert sum(float(row["amount"]) for row in download(page)) == 1249
        run_shown(page, store, "--yes")
        figures_are(page, Revenue="0.00", Occupied="0")
        guests(page)


def test_the_history_keeps_what_is_owed(browser: Browser, store: RunningStore) -> None:
    """Both orders of a replacement show the difference. An unpaid hold owes nothing."""
    item = new_item(store)
    paid, held = (order(store, item, 3, **more)["number"] for more in ({}, {"hold_seconds": 600}))
    smaller = buy(store, {item: 2}, replaces=paid)
    larger = buy(store, {item: 5}, replaces=smaller)
    bought = buy(store, {item: 1}, replaces=held)
    abandoned = buy(store, {item: 1}, hold_seconds=600)
    for number in (larger, abandoned):
        store.write("POST", f"v1/orders/{number}/cancel", {})
    owed = {paid: [1250], held: [0], bought: [0], abandoned: [0], larger: [-3750, 6250]}
    with signed_in(browser, store, "view=orders", "read") as page:
        for number, amounts in (owed | {smaller: [1250, -3750]}).items():
            page.goto(f"{store.address}?view=order&id={number}")
            page.wait_for_selector(".history")
            notes = page.locator(".history [data-owed]").all()
            assert [int(each.get_attribute("data-owed")) for each in notes] == amounts
        says(page, '[data-owed="1250"]', "12.50")
        says(page, '[data-owed="-3750"]', "37.50")
        inspect(page, "owed")
        page.goto(f"{store.address}?view=order&id={held}")
        says(page, "[data-owed]", "25.00")


def test_the_commands_on_the_pages_work(browser: Browser, store: RunningStore, tmp_path) -> None:
    """An import, a door sale, an exchange and a cancellation."""
    file = tmp_path / "items.csv"
    file.write_text("id,price,stock\nfriday,10.00,5\nsunday,12.00,5\n")
    with signed_in(browser, store, "view=items") as page:
        run_shown(page, store, FILE=str(file))
        page.goto(f"{store.address}?view=orders&item=friday")
        run_shown(page, store, NAME="ann")
        page.goto(f"{store.address}?view=order&id={store.orders()}")
        run_shown(page, store, friday="sunday")
        exchanged = store.get(f"v1/orders/{store.orders()}")
        assert (exchanged["customer"], exchanged["item"]) == ("ann", "sunday")
        page.goto(f"{store.address}?view=item&id=sunday")
        run_shown(page, store, "--yes")
    assert [store.get(f"v1/items/{each}")["stock"] for each in ("friday", "sunday")] == [5, 5]


def test_a_shop_asks_before_it_orders(browser: Browser, store: RunningStore) -> None:
    """A no orders nothing, and a yes covers only one action."""
    item, before = new_item(store), store.orders()
    with signed_in(browser, store, "view=items") as page:
        page.goto(f"{store.address}?view=cluster")
        search(page, item, item)

        def answer(control: str, *, yes: bool) -> None:
            page.locator(control).press("Enter")
            page.locator(CONFIRM if yes else "dialog .quiet").press("Enter")
            page.wait_for_selector("dialog", state="detached")

        for yes in (False, True):
            answer(f'{card(item)} [name="buy"]', yes=yes)
        ordered(page, before + 1)
        fill_cart(page, item)
        answer(CHECKOUT, yes=False)
        answer(HOLD, yes=True)
        order_is(page, "held")
        answer(f'{RECEIPT} [name="confirm"]', yes=True)
        order_is(page, "confirmed")
    assert store.orders() == before + 2


def test_a_ticket_without_a_limit_shows_its_room(browser: Browser, store: RunningStore) -> None:
    """No page ever shows the stored capacity, even while it loads or lacks the room."""
    add_room(store, "cellar", "jazz", "blues")
    buy(store, {"jazz": 3})
    store.write("PATCH", "v1/items/blues", {"price": 0, "on_sale": False})
    watch = """new MutationObserver(() => {
      window.leak ??= /.*99[89],\\d{3},\\d{3}.*/.exec(document.body?.innerText)?.[0];
    }).observe(document, {subtree: true, childList: true, characterData: true})"""
    with signed_in(browser, store, "view=orders") as page:
        page.add_init_script(watch)
        for query in ("sale", "items&q=jazz", "item&id=blues", "item&id=jazz", "item&id=cellar"):
            page.goto(f"{store.address}?view={query}")
            says(page, ":is(td, dd)", "197")
            assert page.evaluate("window.leak") is None
        page.goto(f"{store.address}?view=cluster")
        search(page, "jazz", "jazz")
        page.wait_for_selector(f'{card("jazz")}[data-stock="197"]')
        page.locator("#tab-audit").click()
        says(page, "#view-audit th", "jazz")
        assert page.evaluate("window.leak") is None
