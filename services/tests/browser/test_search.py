"""The shop lists and searches a catalog in bounded pages."""

import contextlib
from collections.abc import Iterator
from typing import Any

import pytest

from tests.browser.browsing import Browser, reaches, says
from tests.browser.running_store import SMALL, RunningStore
from tests.browser.shopping import card, create, lists, search

BOOKS = [str(number) for number in range(1, 8)]
SEATS = [f"seat-{number:04}" for number in range(2000)]


@pytest.fixture(scope="module")
def store(browser: Browser, tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningStore]:
    """A small store with 2,007 items."""
    assert browser.chromium.is_connected()
    started = RunningStore(tmp_path_factory.mktemp("store"), counts=SMALL)
    with contextlib.closing(started):
        create(started, *SEATS, topic="Balcony")
        yield started


def test_a_search_covers_all_items(browser: Browser, store: RunningStore) -> None:
    """The store finds the last item in one request, and no match is reported as such."""
    with browser.visit(store.address) as page:
        with page.expect_response(lambda each: "q=" in each.url):
            search(page, "BALCONY #seat-1999", "seat-1999")
        search(page, "<b>zebra&")
        says(page, '#nothing[data-state="no-match"]', "<b>zebra&")


def test_pages_replace_each_other(browser: Browser, store: RunningStore) -> None:
    """A later page is kept up to date, and a new search starts at the first page."""
    everything = [*BOOKS, *SEATS]
    with browser.visit(store.address) as page:
        for button, first in (("#more", 20), ("#more", 40), ("#previous", 20)):
            page.locator(button).click()
            lists(page, *everything[first : first + 20])
        store.write("PATCH", f"v1/items/{everything[20]}", {"stock": 77})
        says(page, f"{card(everything[20])} .stock", "77")
        search(page, "balcony", *SEATS[:20])
        assert page.locator("#previous").is_hidden()


def test_a_search_continues_after_an_empty_page(browser: Browser, store: RunningStore) -> None:
    """Its results stay up to date without repeating the expensive search."""
    searches: list[str] = []

    def exceed_work_limit(route: Any) -> None:
        searches.append(route.request.url)
        if "after=" in route.request.url:
            route.continue_()
        else:
            route.fulfill(json={"items": [], "next": "seat-0500", "commit_index": 1})

    with browser.visit(store.address) as page:
        page.route("**/v1/items?q=*", exceed_work_limit)
        search(page, "seat-1500", "seat-1500")
        store.write("PATCH", "v1/items/seat-1500", {"stock": 77})
        says(page, f"{card('seat-1500')} .stock", "77")
    assert len(searches) == 2


def test_the_audit_and_a_large_order_are_bounded(browser: Browser, store: RunningStore) -> None:
    """Further items and lines appear on request."""
    lines = [{"item": item, "quantity": 1} for item in SEATS[:500]]
    order = store.write("POST", "v1/orders", {"lines": lines})
    with browser.visit(store.address) as page:
        page.locator("#tab-audit").click()
        reaches(page, "#view-audit .verdict", "good")
        assert page.locator("#view-audit tbody th").count() == 100
        page.locator('#view-audit [name="more"]').click()
        says(page, "#view-audit tbody", SEATS[100])
        page.locator("#tab-orders").click()
        says(page, "#view-orders .total", "6,250.00")
        assert page.locator("#view-orders li").count() == 3
        page.locator(f'[data-order="{order["number"]}"] summary').click()
        says(page, "#view-orders li", SEATS[499])
