"""The staff's pages in a shop that has thirty closed items, of which ten sold well."""

import contextlib
import csv
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.browser.browsing import Browser, reaches, says
from tests.browser.running_store import SMALL, RunningStore
from tests.browser.shopping import create
from tests.browser.staff.staff import enter, follow, inspect, press, rows_are
from tests.browser.staff.test_staff import order, signed_in

OLD = [f"show-{number}" for number in range(30)]


@pytest.fixture(scope="module")
def store(browser: Browser, tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningStore]:
    """The new event `gala` has the confirmed order 11 and the hold 12, and its hall is overfull."""
    assert browser.chromium.is_connected()
    folder = tmp_path_factory.mktemp("shop")
    shop = RunningStore(folder, "--edition", "shop", counts=SMALL, demo=False)
    with contextlib.closing(shop):
        create(shop, *OLD, stock=100)
        for place, item in enumerate(OLD[:10]):
            order(shop, item, 100 - place)
        shop.write("PATCH", "v1/items", {"items": [{"item": i, "on_sale": False} for i in OLD]})
        create(shop, "hall", price=0, stock=50, on_sale=False)
        create(shop, "gala", stock=100, uses={"hall": 1})
        order(shop, "gala", 37)
        order(shop, "gala", 9, hold_seconds=600)
        shop.write("PATCH", "v1/items/hall", {"capacity": 40})
        yield shop


def downloaded(page: Any) -> tuple[Path, list[dict[str, str]]]:
    """The page's CSV file and its rows."""
    with page.expect_download() as download:
        press(page, "Download CSV")
    with (path := Path(download.value.path())).open(encoding="utf-8-sig") as file:
        return path, list(csv.DictReader(file))


def test_the_new_event_and_its_hall_come_first(browser: Browser, store: RunningStore) -> None:
    """The overfull hall needs six of the nine held seats, if they return."""
    with signed_in(browser, store, "view=sale", "read") as page:
        rows_are(page, "gala", *OLD[:10])
        says(page, "#problems a", "hall")
        assert page.locator("#problems a").count() == 1
        says(page, ".capacity", "46 of 40")
        reaches(page, "#verdict", "degraded")
        says(page, "#verdict", "3 held")
        inspect(page, "second-event")


def test_orders_are_filtered_by_item_and_state(browser: Browser, store: RunningStore) -> None:
    """The search continues after an empty page, and the download has the same orders."""
    with signed_in(browser, store, "view=item&id=gala", "read") as page:
        empty = {"orders": [], "next": 13}
        page.route("**/v1/ledger?*", lambda route: route.fulfill(json=empty), times=1)
        follow(page, "Its orders")
        rows_are(page, "#12", "#11")
        enter(page, item="gala, show-0")
        page.locator("#state").select_option("confirmed")
        rows_are(page, "#11", "#1")
        page.reload()
        rows_are(page, "#11", "#1")
        assert [each["item"] for each in downloaded(page)[1]] == ["gala", "show-0"]
        inspect(page, "orders-filtered")
        enter(page, item="a/b")
        press(page, "Search")
        page.wait_for_selector("#item:invalid")
        page.goto(f"{store.address}?view=orders&item=a/b")
        reaches(page, ".problem", "rejected")


def test_the_items_page_downloads_the_editable_export(
    browser: Browser, store: RunningStore, tmp_path: Path
) -> None:
    """It takes several pages, and equals the file from the command."""
    for batch in range(3):
        create(store, *(f"later-{batch}-{number}" for number in range(400)), on_sale=False)
    assert store.get("v1/item-export")["next"]
    store.run("export-items", str(tmp_path / "items.csv"))
    with signed_in(browser, store, "view=items&after=show-28", "read") as page:
        path, rows = downloaded(page)
        assert len(rows) == 1232
        assert path.read_bytes() == (tmp_path / "items.csv").read_bytes()
        reaches(page, ".badge", "overfull")
        inspect(page, "items-export")


def test_a_partial_list_of_problems_says_so(browser: Browser, store: RunningStore) -> None:
    """The store selects only some of thirty overfull rooms."""
    create(store, *(rooms := [f"room-{number}" for number in range(30)]))
    for room in rooms:
        order(store, room)
    edits = [{"item": room, "capacity": 0, "on_sale": False} for room in rooms]
    store.write("PATCH", "v1/items", {"items": edits})
    with signed_in(browser, store, "view=sale", "read") as page:
        page.wait_for_selector("#problems a")
        assert page.locator('#problems a[href*="view=items"]').count() == 1
