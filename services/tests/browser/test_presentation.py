"""The web UI's texts fit, its prices look like prices, and it asks before it simulates orders."""

import pytest
from msgspec.structs import replace

from tests.browser import browsing
from tests.browser.browsing import (
    BUY,
    PHONE,
    SCREEN,
    Browser,
    ordered,
    says,
)
from tests.support.fakes.fake_ui import FakeFrontend
from tests.support.fakes.scripted_cluster import now_ms
from tests.support.waiting import eventually

LONG_ID = "ORGANIC_COTTON_OXFORD_SHIRT_WITH_BUTTON_DOWN_COLLAR_NAVY_XL_0042"
LONG_TITLE = "Organic Cotton Oxford Shirt with Button-Down Collar - Midnight Navy / Extra Large"
CLIPPED = """() => [...document.querySelectorAll("html, #views, #views :is(p, h3, input)")]
  .filter(node => node.scrollWidth > node.clientWidth + 1)
  .map(node => node.outerHTML.slice(0, 80))"""


@pytest.mark.parametrize("size", [SCREEN, PHONE], ids=["screen", "phone"])
def test_long_titles_and_ids_fit_in_every_view(
    browser: Browser, fake: FakeFrontend, address: str, size: dict[str, int]
) -> None:
    """Beside the widest buttons, too."""
    fake.sides = ["buy", "sell"]
    shirt = replace(
        fake.store.items["1"], topic="Apparel & Accessories > Clothing > Shirts", stock=100_000
    )
    fake.store.items = {
        "1": replace(shirt, title=LONG_ID, price=9_900),
        LONG_ID: replace(shirt, item=LONG_ID, title=LONG_TITLE, price=129_950),
    }
    fake.store.buy(LONG_ID, 1, "buy", "customer-00000001")
    with browser.visit(address, size) as page:
        page.locator(BUY).first.click()
        ordered(page, 2)
        page.locator("#pieces").fill("1000")
        assert page.locator(".items .price").all_text_contents() == ["$99.00", "$1,299.50"]
        for view in ("orders", "audit", "shop"):
            page.locator(f"#tab-{view}").click()
            says(page, f"#view-{view}", LONG_ID)
            browsing.picture(page, f"long-{view}-{size['width']}")
            assert page.evaluate(CLIPPED) == [], view


def test_the_shop_comes_first_on_a_phone(browser: Browser, address: str) -> None:
    """An item can be bought without scrolling, and the cluster is one link away."""
    with browser.visit(address, PHONE) as page:
        buy, figures, cluster = (
            page.locator(each).first.bounding_box()["y"] for each in (BUY, "#figures", "#map")
        )
        assert buy < PHONE["height"] / 2
        assert buy < figures < cluster
        assert browsing.violations(page) == []
        page.locator("#to-cluster").click()
        assert page.locator("#map").bounding_box()["y"] < PHONE["height"] / 2
        page.set_viewport_size(SCREEN)
        page.wait_for_selector("#strip #figures")
        assert page.locator("#map").bounding_box()["x"] < page.locator("#panel").bounding_box()["x"]


def test_the_longer_of_two_close_gaps_is_labelled(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """There is room for one label."""
    at = now_ms() - 30_000
    fake.gaps = [{"from": at, "to": at + 203}, {"from": at + 1_000, "to": at + 1_643}]
    with browser.visit(address, PHONE) as page:
        page.wait_for_selector("#lanes .stop")
        assert page.locator("#lanes .stop").all_text_contents() == ["643 ms"]


def test_axis_labels_and_focus_rings_are_not_clipped(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """A focus ring reaches five pixels beyond its field."""
    fake.seconds[-5]["p99_ms"] = 9_000
    leftmost = "svg => Math.min(...[...svg.querySelectorAll('.axis')].map(n => n.getBBox().x))"
    with browser.visit(address) as page:
        says(page, "#chart-latency", "10000")
        assert page.locator("#chart-latency").evaluate(leftmost) >= 0
        field, frame = (page.locator(each).bounding_box() for each in ("#find", "#views"))
        assert field["y"] - frame["y"] >= 5


def test_simulated_customers_need_a_confirmation(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """Both the load and the scenarios place permanent orders. Enter and Escape cancel."""
    fake.clients = 0
    with browser.visit(address) as page:
        page.locator("#tab-scenarios").click()
        for button, key in (("#load button", "Enter"), ("#view-scenarios button", "Escape")):
            page.locator(button).last.click()
            page.wait_for_selector("dialog")
            browsing.picture(page, "confirmation")
            page.keyboard.press(key)
            page.wait_for_selector("dialog", state="detached")
        browsing.start_customers(page)
        eventually(lambda: fake.clients == 4, "the load")
    assert fake.requests == [("POST", "/v1/cluster/load", "")]


def test_the_first_load_is_small(browser: Browser, address: str) -> None:
    """The files that a browser without a cache needs to draw the cluster stay within a budget."""
    loaded = """() => performance.getEntriesByType("resource")
      .filter(({name}) => name.includes("/page/")).map(each => each.encodedBodySize)"""
    with browser.visit(address) as page:
        sizes = page.evaluate(loaded)
    assert len(sizes) > 10
    assert sum(sizes) <= 100_000
