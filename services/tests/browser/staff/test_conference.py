"""Staff set up and run the ticket sale guide's conference in the web UI, with its backend."""

import contextlib
import csv
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import ANY

import pytest

from emporium.local.folder import StoreFolder
from tests.browser.browsing import CONFIRM, Browser, reaches, says
from tests.browser.running_store import RunningStore
from tests.browser.staff import staff
from tests.browser.staff.staff import (
    NOTICE,
    agree,
    enter,
    figures_are,
    follow,
    inspect,
    press,
    rows_are,
)
from tests.support.processes.ticket_shop import TicketShop
from tests.support.waiting import eventually

TICKETS = {"early": ("Early bird", "199", 500), "regular": ("Regular", "299.00", 2000)}
TICKETS["student"] = ("Student", "99,00", 300)


@pytest.fixture
def store(browser: Browser, tmp_path: Path) -> Iterator[RunningStore]:
    """A new shop of nine processes."""
    assert browser.chromium.is_connected()
    options = ("--edition", "shop", "--currency", "€")
    with contextlib.closing(RunningStore(tmp_path, *options, demo=False)) as started:
        yield started


@pytest.fixture
def backend(store: RunningStore, tmp_path: Path) -> Iterator[TicketShop]:
    """The guide's backend."""
    urls = [each.rstrip("/") for each in store.addresses]
    cluster = SimpleNamespace(frontends=lambda: urls, folder=StoreFolder(store.data))
    with TicketShop.replicated(cluster, tmp_path) as shop:
        shop.start()
        yield shop


def set_up(page: Any, store: RunningStore) -> None:
    """The guide's first step."""
    inspect(page, "sign-in")
    staff.sign_in(page, store.token("manage"))
    for view in ("Orders", "Items", "Sale"):
        follow(page, view)
        page.wait_for_selector(".empty h2")
        inspect(page, f"{view.lower()}-empty")
    follow(page, "Add an item")
    inspect(page, "item-new")
    hall = {"item": "hall", "capacity": 2000, "limit_per_customer": 4}
    staff.add_item(page, "room", title="Main hall", **hall)
    for item, (title, price, limit) in TICKETS.items():
        window = {"sale_starts_at": "2040-03-01T10:00"}
        window |= {"sale_ends_at": "2040-04-01T00:00"} if item == "early" else {}
        fields = {"title": title, "price": price, "own_limit": limit}
        staff.add_item(page, "ticket", "hall", item=item, **fields, **window)
    early = store.get("v1/items/early")
    assert (early["price"], early["uses"]) == (19900, {"hall": 1})
    assert early["sale_starts_at"] == "2040-03-01T09:00:00.000Z"
    assert early["sale_ends_at"] == "2040-03-31T22:00:00.000Z"  # summer time
    follow(page, "Sale")
    page.wait_for_selector('[role="timer"]')
    reaches(page, "#verdict", "idle")
    inspect(page, "sale-countdown")


def open_sale(page: Any) -> None:
    """Open the three ticket types in one step."""
    follow(page, "Items")
    for title, _, _ in TICKETS.values():
        press(page, f"Select {title}", "checkbox")
    press(page, "Open sale")
    inspect(page, "items-open")
    agree(page)


def edit_through_failovers(page: Any, store: RunningStore, backend: TicketShop) -> None:
    """A ticket is sold while the form is open, and two leaders die with changes in flight."""
    follow(page, "Items")
    follow(page, "Regular")
    figures_are(page, Remaining="1,997")
    enter(page, price="279")
    assert backend.checkout("c-91be", "b1", regular=4)["id"]
    press(page, "Save changes")
    page.wait_for_selector(staff.READY)
    inspect(page, "item-save")
    leader = store.leader("catalog")
    store.run("pause", leader)
    with page.expect_request(lambda each: each.method == "PATCH") as sent:
        page.locator(CONFIRM).press("Enter")
    store.run("kill", leader)
    assert sent.value.post_data_json == {"price": 27900, "if_revision": ANY}
    reaches(page, NOTICE, "done")
    store.run("start", leader)
    eventually(lambda: store.whole() and store.leader("catalog") == leader, "failback")

    def lose_the_response(route: Any) -> None:
        assert route.fetch().ok
        store.run("kill", leader)
        route.abort()

    page.route("**/v1/items/regular", lose_the_response, times=1)
    press(page, "Set own limit")
    enter(page, capacity=2000 - 137)
    agree(page)
    regular = store.get("v1/items/regular")
    assert (regular["price"], regular["stock"], regular["held"]) == (27900, 2000 - 4 - 137, 4)
    figures_are(page, Occupied="4", Remaining="1,859")
    inspect(page, "item")
    follow(page, "Sale")
    reaches(page, "#verdict", "degraded")
    store.run("start", leader)
    reaches(page, "#verdict", "selling")


def serve_customers(page: Any) -> None:
    """Refund one of three tickets, and confirm and then cancel a hold."""
    follow(page, "Orders")
    rows_are(page, "#2", "#1")
    enter(page, q="c-7f3a")
    page.keyboard.press("Enter")
    rows_are(page, "#1")
    follow(page, "Order #1")
    press(page, "Reduce")
    enter(page, **{"keep-0": 1})
    says(page, "dialog", "€298.00")
    inspect(page, "order-reduce")
    agree(page)
    says(page, "h1", "3")
    says(page, NOTICE, "€199.00")
    says(page, ".total", "€298.00")
    page.go_back()
    says(page, ".history", "order 3")
    page.go_back()
    rows_are(page, "#3", "#1")
    enter(page, q="#2")
    page.keyboard.press("Enter")
    follow(page, "Order #2")
    page.wait_for_selector(".history .due")
    inspect(page, "order-held")
    press(page, "Confirm")
    agree(page)
    reaches(page, ".badge", "confirmed")
    press(page, "Cancel order")
    agree(page)
    says(page, NOTICE, "€1,196.00")
    reaches(page, ".history li", "cancelled")
    assert page.locator(".history time").count() == 3
    inspect(page, "order")


def reduce_before_payment(page: Any, backend: TicketShop) -> None:
    """The customer pays in full for a hold that staff have reduced meanwhile."""
    session = backend.checkout("c-55d0", "c2", student=2)
    follow(page, "Orders")
    follow(page, "Order #4")
    press(page, "Reduce")
    enter(page, **{"keep-0": 1})
    agree(page)
    reaches(page, ".badge", "held")
    backend.deliver_until_accepted(backend.event_of(backend.pay(session)))
    assert backend.refunds(session) == [9900]
    reaches(page, ".badge", "confirmed")


@pytest.mark.timeout(400)
def test_the_conference(browser: Browser, store: RunningStore, backend: TicketShop) -> None:
    """One sign-in with the manage token suffices, and only documented routes are used."""
    with browser.visit(store.address, shows=staff.GATE, timezone_id="Europe/Berlin") as page:
        requested: set[str] = set()
        page.on("request", lambda each: requested.add(each.url))
        set_up(page, store)
        assert backend.checkout("c-7f3a", "a1", early=2, student=1) == "not_on_sale"
        open_sale(page)
        session = backend.pay(backend.checkout("c-7f3a", "a2", early=2, student=1))
        backend.deliver_until_accepted(backend.event_of(session))
        edit_through_failovers(page, store, backend)
        figures_are(page, Revenue="€497.00", Units="3", Confirmed="1", Open="1")
        hall = page.locator('.capacity[data-item="hall"] b').all_text_contents()
        assert hall == ["3", "4", "1,993"]
        serve_customers(page)
        assert backend.staff("reconcile") == 0
        assert backend.refunds(session) == [19900]

        follow(page, "Orders")
        rows_are(page, "#3", "#2", "#1")
        with page.expect_download() as download:
            press(page, "Download CSV")
        with Path(download.value.path()).open(encoding="utf-8-sig") as file:
            rows = [each for each in csv.DictReader(file) if each["state"] == "confirmed"]
        assert [(each["item"], each["amount"]) for each in rows] == [
            ("early", "199.00"),
            ("student", "99.00"),
        ]
        inspect(page, "orders")
        follow(page, "Sale")
        figures_are(page, Revenue="€298.00", Units="2", Open="0")
        inspect(page, "sale")
        follow(page, "Items")
        press(page, "Select Early bird", "checkbox")
        press(page, "Close sale")
        agree(page)
        reaches(page, ".badge", "closed")
        inspect(page, "items")
        assert backend.checkout("c-55d0", "c1", early=1) == "not_on_sale"

        reduce_before_payment(page, backend)
        follow(page, "Cluster")
        page.locator("#tab-audit").press("Enter")
        reaches(page, "#view-audit .verdict", "good")
        inspect(page, "cluster")
        assert staff.undocumented(store, requested) == []
