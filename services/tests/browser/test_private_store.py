"""The web UI of a private store."""

import contextlib
from pathlib import Path

from tests.browser.browsing import BUY, CONFIRM, Browser, ordered, reaches
from tests.browser.running_store import SMALL, RunningStore
from tests.browser.staff.staff import GATE, sign_in


def test_both_pages_work_after_a_sign_in(browser: Browser, tmp_path: Path) -> None:
    """The token stays behind when the page moves to another frontend."""
    store = RunningStore(tmp_path, "--edition", "shop", "--private", counts=SMALL, demo=False)
    with contextlib.closing(store), browser.visit(store.address, shows=GATE) as page:
        store.write("POST", "v1/items", {"item": "surprise", "price": 100, "stock": 5})
        for view in ("items", "cluster"):
            page.goto(f"{store.address}?view={view}")
            reaches(page, "#link", "locked")
            assert "surprise" not in page.content()
            sign_in(page, store.token("manage"))
            reaches(page, "#link", "live")
            page.wait_for_selector(":text('surprise'):visible")
            page.reload()
            page.wait_for_selector(":text('surprise'):visible")
            assert page.locator("a[href='v1/items']").is_hidden()
            page.locator("#sign-out").click()
            reaches(page, "#link", "locked")
            assert "surprise" not in page.inner_text("body")

        sign_in(page, store.token("sell"))
        reaches(page, "#link", "live")
        store.run("kill", "frontend-0")
        page.wait_for_url(f"{store.addresses[1]}**")
        sign_in(page, store.token("sell"))
        page.locator(BUY).first.click()
        page.locator(CONFIRM).click()
        ordered(page, 1)
