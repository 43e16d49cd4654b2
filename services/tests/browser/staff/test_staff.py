"""The staff's pages with mistakes, races, hostile text and lost responses."""

import contextlib
import uuid
from collections.abc import Iterator
from typing import Any
from unittest.mock import ANY

import pytest

from tests.browser.browsing import CONFIRM, Browser, reaches, says
from tests.browser.running_store import SMALL, RunningStore
from tests.browser.shopping import create
from tests.browser.staff import staff
from tests.browser.staff.staff import (
    GATE,
    NOTICE,
    agree,
    enter,
    figures_are,
    follow,
    press,
    rows_are,
)
from tests.browser.test_outcomes import FOREIGN

MARKUP = '<img src=x onerror=alert(1)> & "#?'
SUBMIT_IN_AN_HOUR = """() => {
  const now = Date.now;
  Date.now = () => now() + 3600000;
  const dialog = document.querySelector("dialog");
  dialog.returnValue = "yes";
  dialog.dispatchEvent(new Event("close")); // at once, before the store corrects the clock
}"""


@pytest.fixture(scope="module")
def store(browser: Browser, tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningStore]:
    """A shop with more items than fit on a page. Each test adds its own."""
    assert browser.chromium.is_connected()
    options = ("--edition", "shop", "--allowed-hosts", "shop.example")
    started = RunningStore(tmp_path_factory.mktemp("shop"), *options, counts=SMALL, demo=False)
    with contextlib.closing(started):
        create(started, *(f"filler-{number}" for number in range(30)))
        yield started


@contextlib.contextmanager
def signed_in(
    browser: Browser, store: RunningStore, query: str, scope: str = "manage", **options: Any
) -> Iterator[Any]:
    """The view with this query."""
    with browser.visit(f"{store.address}?{query}", shows=GATE, **options) as page:
        staff.sign_in(page, store.token(scope))
        page.wait_for_selector(GATE, state="detached")
        yield page


def new_item(store: RunningStore, **fields: object) -> str:
    """The id of a new item."""
    create(store, item := uuid.uuid4().hex, **fields)
    return item


def order(store: RunningStore, item: str, quantity: int = 1, **fields: object) -> Any:
    """Place an order."""
    lines = [{"item": item, "quantity": quantity}]
    return store.write("POST", "v1/orders", {"lines": lines, **fields})


def test_one_sign_in_serves_every_tab(browser: Browser, store: RunningStore) -> None:
    """The read token gets no controls, and a sign-out also clears a tab that was elsewhere."""
    item = new_item(store)
    with signed_in(browser, store, f"view=item&id={item}", "read") as page:
        figures_are(page, Remaining="10")
        assert page.locator("main :is(button, input):visible:enabled").count() == 0
        other = page.context.new_page()
        other.goto(f"{store.address}?view=order&id={order(store, item)['number']}")
        other.wait_for_selector(".history")
        assert other.locator("main button:visible").count() == 0
        away = page.context.new_page()
        away.goto(store.address)
        away.wait_for_selector(".tiles dd")
        away.goto(f"{store.address}v1/access")
        says(other, "#holder", "read")
        assert other.locator("#holder").inner_text() == "read"
        press(other, "Sign out")
        page.wait_for_selector(GATE, state="attached")
        away.go_back()
        away.wait_for_selector(GATE, state="attached")
        page.reload()
        page.wait_for_selector(GATE)


def test_no_token_crosses_plain_http_without_consent(browser: Browser, store: RunningStore) -> None:
    """The host is not local by its name. Enter declines."""
    with browser.visit(store.address.replace("127.0.0.1", "shop.example"), shows=GATE) as page:
        sent: list[str] = []
        page.on("request", lambda each: "authorization" in each.headers and sent.append(each.url))
        staff.sign_in(page, store.token("manage"))
        says(page, "dialog", "shop.example")
        page.keyboard.press("Enter")
        staff.sign_in(page, store.token("manage"))
        page.wait_for_selector("dialog")
        assert sent == []
        page.locator(CONFIRM).click()
        page.wait_for_selector(".tiles dd")


def test_searches_and_pages_have_urls(browser: Browser, store: RunningStore) -> None:
    """Back, Forward and a reload show the same rows."""
    fillers = [f"filler-{number}" for number in range(30)]
    with signed_in(browser, store, "view=items") as page:
        enter(page, q="FILLER")
        page.keyboard.press("Enter")
        page.wait_for_url("**q=FILLER")
        rows_are(page, *fillers[:20])
        follow(page, "Next page")
        rows_are(page, *fillers[20:])
        page.reload()
        rows_are(page, *fillers[20:])
        page.go_back()
        rows_are(page, *fillers[:20])
        page.go_forward()
        follow(page, "filler-29")
        press(page, "Restock")
        page.go_back()
        rows_are(page, *fillers[20:])
        assert page.locator("dialog").count() == 0
        for query in ("view=item&id=none", "view=item&id=a,b", "view=order&id=..", "view=order"):
            page.goto(f"{store.address}?{query}")
            reaches(page, ".problem", "rejected")
        page.goto(f"{store.address}?view=order&id=9999")
        says(page, ".problem", "9999")
        assert "key" not in page.locator(".problem").text_content()


def test_the_last_page_lists_only_new_items(browser: Browser, store: RunningStore) -> None:
    """The items that it already shows are read with their sales."""
    before, last = new_item(store), new_item(store)
    with signed_in(browser, store, f"view=items&after={before}") as page:
        rows_are(page, last)
        with page.expect_response(lambda each: "v1/items?" in each.url) as listed:
            page.evaluate("document.dispatchEvent(new Event('changed'))")
        assert listed.value.json()["items"] == []
        rows_are(page, last, new_item(store))


def test_text_stays_text(browser: Browser, store: RunningStore) -> None:
    """Long markup fits every page, and a customer can look like an order number."""
    item = new_item(store, title=(MARKUP + "W" * 500)[:500], topic=MARKUP, price=10**8)
    first = order(store, item, 2, customer=MARKUP)["number"]
    second = order(store, item, customer=str(first))["number"]
    with signed_in(browser, store, f"view=orders&q={first}") as page:
        rows_are(page, f"#{first}", f"#{second}")
        follow(page, MARKUP)
        rows_are(page, f"#{first}")
        for view in (f"orders&q={first}", f"order&id={first}", f"item&id={item}", "sale"):
            page.goto(f"{store.address}?view={view}")
            says(page, "main :is(a, h1)", MARKUP)
            staff.inspect(page, f"markup-{view.partition('&')[0]}")
            assert page.locator("img").count() == 0


def test_a_form_keeps_what_others_have_changed(browser: Browser, store: RunningStore) -> None:
    """Untouched fields follow the store, with their milliseconds. Emptied fields are removed."""
    hall, end = new_item(store), "2040-05-04T10:00:30.250Z"
    item = new_item(store, uses={hall: 1}, limit_per_customer=2, sale_ends_at=end)
    with signed_in(browser, store, f"view=item&id={item}") as page:
        press(page, "Save changes")
        reaches(page, "form .said", "unchanged")
        enter(page, title="Mine", limit_per_customer="")
        press(page, "Remove")
        store.write("PATCH", f"v1/items/{item}", {"price": 700, "title": "Theirs", "restock": 1})
        figures_are(page, Remaining="10")
        says(page, "h1", "Theirs")
        assert page.locator('[name="price"]').input_value() == "7.00"
        press(page, "Save changes")
        with page.expect_request(lambda each: each.method == "PATCH") as sent:
            agree(page)
        assert sent.value.post_data_json == {
            "title": "Mine",
            "limit_per_customer": 0,
            "uses": {},
            "if_revision": ANY,
        }
        figures_are(page, Remaining="11")
    assert store.get(f"v1/items/{item}")["sale_ends_at"] == end


def test_mistakes_are_named_at_their_fields(browser: Browser, store: RunningStore) -> None:
    """The browser catches ambiguous prices and skipped times, and the store the rest."""
    good = {"item": "mistaken", "price": "12,5", "stock": 5, "sale_starts_at": "2040-03-25T03:30"}
    mistakes = [("price", each) for each in ("1,299", "1.299", "-1", "1e3", "1000000.01")]
    mistakes += [("sale_starts_at", "2040-03-25T02:30"), ("item", "a b"), ("stock", "1.5")]
    mistakes += [("sale_ends_at", "2040-01-01T00:00")]
    answers = {("item", "filler-1"): "Keep editing", ("topic", "x" * 201): "Keep editing"}
    with signed_in(browser, store, "view=item", timezone_id="Europe/Berlin") as page:
        staff.describe_item(page, "goods", **good)
        press(page, "On sale", "checkbox")  # or it would be the shared store's next opening
        for name, text in [*mistakes, *answers]:
            page.locator(f'[name="{name}"]').fill(text)
            page.get_by_role("button", name="Create item").click()
            if answer := answers.get((name, text)):
                page.wait_for_selector(f'{staff.READY}, dialog [data-state="rejected"]')
                press(page, answer)
            page.wait_for_selector(f'[name="{name}"]:focus')
            page.locator(f'[name="{name}"]').fill(str(good.get(name, "")))
        press(page, "Add a row")
        press(page, "Create item")
        page.wait_for_selector(".use select:focus")
        press(page, "Remove")
        press(page, "Create item")
        agree(page)
        figures_are(page, Remaining="5")
    assert store.get("v1/items/mistaken")["price"] == 1250


def test_a_reduced_hold_is_still_a_hold(browser: Browser, store: RunningStore) -> None:
    """It keeps its price, although the item has become dearer and closed."""
    item = new_item(store)
    held = order(store, item, 3, hold_seconds=600)
    store.write("PATCH", f"v1/items/{item}", {"price": 9999, "on_sale": False})
    with signed_in(browser, store, f"view=order&id={held['number']}", "sell") as page:
        press(page, "Reduce")
        for quantity in (3, 0, 4):
            enter(page, **{"keep-0": quantity})
            assert page.locator("dialog form:invalid").count() == 1
        enter(page, **{"keep-0": 2})
        agree(page)
    successor = store.get(f"v1/orders/{held['number'] + 1}")
    assert (successor["state"], successor["total"]) == ("held", 2500)
    assert successor["expires_at"] <= held["expires_at"]


def test_an_expired_hold_is_not_revived(browser: Browser, store: RunningStore) -> None:
    """It expires while the question is open."""
    number = order(store, new_item(store), 2, hold_seconds=600)["number"]
    with signed_in(browser, store, f"view=order&id={number}") as page:
        press(page, "Reduce")
        enter(page, **{"keep-0": 1})
        sent: list[str] = []
        page.on("request", lambda each: each.method == "POST" and sent.append(each.url))
        page.evaluate(SUBMIT_IN_AN_HOUR)
        reaches(page, NOTICE, "rejected")
        assert sent == []


def test_the_sale_opens_when_the_countdown_ends(browser: Browser, store: RunningStore) -> None:
    """The next opening is found in a large catalog, and the chart's choices are in the URL."""
    item = new_item(store, title="Encore", sale_starts_at="2039-01-01T00:00:00Z")
    order(store, new_item(store))
    with signed_in(browser, store, "view=sale&last=nonsense") as page:
        says(page, ".opening", "Encore")
        press(page, "Units")
        press(page, "Hour")
        page.reload()
        page.wait_for_selector(".bar")
        assert page.locator('[aria-pressed="true"]').all_text_contents() == ["Units", "Hour"]
        soon = page.evaluate("new Date(Date.now() + 4000).toISOString()")
        store.write("PATCH", f"v1/items/{item}", {"sale_starts_at": soon})
        page.wait_for_selector(".opening", state="detached")
        assert page.evaluate("new Date().toISOString()") >= soon
        assert order(store, item)["state"] == "confirmed"


def restock(page: Any) -> None:
    """Ask for ten more units."""
    press(page, "Restock")
    enter(page, restock=10)
    page.wait_for_selector(staff.READY)
    page.keyboard.press("Enter")


def test_no_foreign_response_settles_a_change(browser: Browser, store: RunningStore) -> None:
    """A gateway forwards each attempt and replaces its response."""
    item = new_item(store)
    with signed_in(browser, store, f"view=item&id={item}") as page:
        responses = [*FOREIGN, {"status": 200, "json": {"number": 1, "state": "held"}}]

        def replace(route: Any) -> None:
            if route.request.method != "PATCH" or not responses:
                return route.fallback()
            route.fetch()
            return route.fulfill(**responses.pop())

        page.route(f"**/v1/items/{item}", replace)
        restock(page)
        page.wait_for_selector(f'{NOTICE}:is([data-state="done"], [data-state="rejected"])')
        assert responses == []
        figures_are(page, Remaining="20")
    assert store.get(f"v1/items/{item}")["stock"] == 20


def test_a_change_outlasts_a_reload_and_blocks_another(
    browser: Browser, store: RunningStore
) -> None:
    """It is applied once, however many of its responses are lost."""
    item, is_lost = new_item(store), True

    def lose(route: Any) -> None:
        if route.request.method != "PATCH" or not is_lost:
            return route.fallback()
        route.fetch()
        return route.abort()

    with signed_in(browser, store, f"view=item&id={item}") as page:
        page.route(f"**/v1/items/{item}", lose)
        restock(page)
        reaches(page, NOTICE, "retrying")
        page.reload()
        press(page, "Restock")
        page.wait_for_selector("#notice:focus")
        is_lost = False
        reaches(page, NOTICE, "done")
    assert store.get(f"v1/items/{item}")["stock"] == 20


def test_a_change_moves_to_the_next_frontend(browser: Browser, tmp_path: Any) -> None:
    """Its frontend dies before responding. The view is the same there, after a new sign-in."""
    store = RunningStore(tmp_path, "--edition", "shop", counts=SMALL, demo=False)
    with contextlib.closing(store):
        item = new_item(store)
        with signed_in(browser, store, f"view=item&id={item}") as page:

            def die(route: Any) -> None:
                assert route.fetch().ok
                store.run("kill", "frontend-0")
                route.abort()

            figures_are(page, Remaining="10")
            page.route(f"**/v1/items/{item}", die, times=1)
            restock(page)
            page.wait_for_url(f"{store.addresses[1]}?view=item&id={item}")
            staff.sign_in(page, store.token("manage"))
            press(page, "Review")
            agree(page)
            figures_are(page, Remaining="20")
        assert store.get(f"v1/items/{item}", 1)["stock"] == 20
