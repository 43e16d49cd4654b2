"""The web UI of a store whose upgrade is not finalized, which is what the fake store models."""

import pytest
from msgspec.structs import replace

from tests.browser.browsing import BUY, SAID, Browser, ordered, reaches, says
from tests.support.fakes.fake_ui import FakeFrontend
from tests.support.fakes.scripted_cluster import Document


class Unfinalized(FakeFrontend):
    """Reports a feature level, which is None while the catalog is unreachable."""

    level: int | None = 2

    def cluster(self) -> Document:
        return super().cluster() | {"feature_level": self.level}


@pytest.fixture
def fake() -> Unfinalized:
    """Seven books, then thirty seats."""
    frontend = Unfinalized()
    items = frontend.store.items
    for name in (f"seat-{number:02}" for number in range(30)):
        items[name] = replace(items["1"], item=name, title=name, topic="Balcony")
    return frontend


@pytest.mark.parametrize("level", [2, None])
def test_buying_works_and_a_search_asks_to_finalize(
    browser: Browser, fake: Unfinalized, address: str, level: int | None
) -> None:
    """If the level is unknown, the UI falls back after `feature-not-enabled`."""
    fake.level = level
    with browser.visit(address) as page:
        page.locator(BUY).first.click()
        ordered(page, 1)
        page.locator("#find").fill("balcony")
        says(page, "#progress", "finalize")
    assert [order.item for order in fake.store.sales] == ["1"]
    assert len({key for *_, key in fake.requests}) == 1


def test_an_item_page_asks_to_finalize(browser: Browser, address: str) -> None:
    """It needs the sales figures."""
    with browser.visit(f"{address}?view=item&id=1", shows=".problem[data-state]") as page:
        says(page, ".problem", "finalize")
        assert page.get_by_role("button", name="Restock").count() == 0


def test_the_cart_appears_when_the_upgrade_is_finalized(
    browser: Browser, fake: Unfinalized, address: str
) -> None:
    """Until then the store cannot check a price, so the UI reports a different total."""
    controls = '#tab-cart:visible, [name="add"]:visible'
    with browser.visit(address) as page:
        assert page.locator(controls).count() == 0
        page.route("**/v1/items?*", lambda route: route.abort())
        reaches(page, "#progress", "error")
        fake.store.set_item("1", price=9900)
        page.locator(BUY).first.click()
        says(page, f"{SAID} .order", "$99.00")
        fake.level = 3
        page.wait_for_selector("#tab-cart")
        assert page.locator(controls).count() == 1 + 20
