"""Makes the pictures of the page in README and docs from the page over a real store:
`make page-pictures`."""

import importlib
import io
import tempfile
import time
from pathlib import Path
from typing import Any

from PIL import Image

from tests.browser import sale_pictures
from tests.browser.browsing import (
    BUY,
    Browser,
    ordered,
    start_customers,
)
from tests.browser.running_store import RunningStore, running_store
from tests.browser.shopping import HOLD, fill_cart, order_is
from tests.support.waiting import eventually

FOLDER = Path(__file__).parents[3] / "docs" / "images" / "page"
QUALITY = 72
SCALE = 0.75
WARM_UP_S = 25.0
"""So much history the charts and the timeline show."""
FRAME_S = 0.2
LONGEST_FRAME_S = 0.4
"""On a busy machine the film is a time lapse."""
BEFORE_S, DEAD_S, AFTER_S = 1.5, 4.0, 3.0
VIEWS = {
    "strip": "body > header",
    "map": "#map",
    "timeline": "#timeline",
    "charts": "#charts",
    "load": "#map > header",
    "shop": "#panel",
}
TABS = ("mine", "orders", "audit", "scenarios")


class Film:
    """Frames with the time that each is shown."""

    def __init__(self, page: Any) -> None:
        """Film this page."""
        self._page = page
        self._frames: list[Image.Image] = []
        self._times: list[float] = []

    def roll(self, seconds: float, until: str = "html") -> None:
        """Film for so long, and further until the page has this element."""
        end = time.monotonic() + seconds
        while time.monotonic() < end or not self._page.locator(until).count():
            began = time.monotonic()
            self._frames.append(Image.open(io.BytesIO(self._page.screenshot())).convert("RGB"))
            self._times.append(began)
            self._page.wait_for_timeout(max(0.0, FRAME_S - time.monotonic() + began) * 1000)

    def save(self, path: Path) -> None:
        """Write an animated WebP that repeats; the last frame stays for two seconds."""
        shown = zip(self._times, [*self._times[1:], self._times[-1]], strict=True)
        lengths = [round(min(end - start, LONGEST_FRAME_S) * 1000) for start, end in shown]
        lengths[-1] = 2000
        more: dict[str, Any] = {
            "save_all": True,
            "append_images": self._frames[1:],
            "loop": 0,
            "method": 4,
        }
        self._frames[0].save(path, duration=lengths, quality=QUALITY, **more)


def shoot(page: Any, name: str, selector: str) -> None:
    """Keep the picture of one element."""
    image = Image.open(io.BytesIO(page.locator(selector).screenshot()))
    image.save(FOLDER / f"{name}.webp", quality=QUALITY + 10, method=6)


def show_views(page: Any) -> None:
    """A picture for each view, while four customers buy."""
    for name, selector in VIEWS.items():
        shoot(page, name, selector)
    fill_cart(page, "2", "2", "7")
    shoot(page, "cart", "#panel")
    page.locator(HOLD).click()
    order_is(page, "held")
    for tab in TABS:
        page.locator(f"#tab-{tab}").click()
        page.wait_for_selector(f"#view-{tab} :is(li, tbody tr)")
        shoot(page, tab, "#panel")
    page.locator("#tab-shop").click()
    page.locator('[data-name="order-0"]').click()
    image = Image.open(io.BytesIO(page.screenshot()))
    image.save(FOLDER / "break.webp", quality=QUALITY, method=6)


def film_a_kill(page: Any, store: RunningStore) -> None:
    """The catalog's leader is killed from the page and comes back."""
    old = store.leader("catalog")
    film = Film(page)
    film.roll(BEFORE_S)
    page.locator(f'[data-name="{old}"]').click()
    film.roll(BEFORE_S)
    page.locator("#break .kill").click()
    film.roll(DEAD_S, "#picture .leader")
    page.locator(f'[data-name="{old}"]').click()
    page.locator("#break .start").click()
    film.roll(AFTER_S, f'.leader[data-name="{old}"]')  # it is the preferred one
    film.roll(AFTER_S)
    film.save(FOLDER / "kill.webp")


def main() -> None:
    """Make them all."""
    sync_api = importlib.import_module("playwright.sync_api")  # `make page-pictures` installs it
    FOLDER.mkdir(parents=True, exist_ok=True)
    with (
        tempfile.TemporaryDirectory() as folder,
        running_store(Path(folder), "--currency", "$") as store,
        sync_api.sync_playwright() as driver,
    ):
        browser = Browser(driver)
        with browser.visit(store.address, device_scale_factor=SCALE) as page:
            start_customers(page)
            page.locator(BUY).first.click()
            ordered(page)
            seconds = "document.querySelector('#lanes .on') ? performance.now() / 1000 : 0"
            eventually(lambda: page.evaluate(seconds) > WARM_UP_S, "history", WARM_UP_S * 3)
            film_a_kill(page, store)
        with browser.visit(store.address) as page:
            page.locator(BUY).nth(1).click()
            ordered(page)
            show_views(page)
        sale_pictures.make_pictures(browser, FOLDER, quality=QUALITY + 10, method=6)


if __name__ == "__main__":
    main()
