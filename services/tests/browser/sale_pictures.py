"""Makes the pictures of the staff's pages, during a simulated sale of the guide's conference."""

import contextlib
import io
import math
import random
import tempfile
import time
from pathlib import Path

from PIL import Image

from emporium import Client, Order
from tests.browser.browsing import Browser
from tests.browser.running_store import RunningStore
from tests.browser.staff import staff

SECONDS = 45
TICKETS = {"early": ("Early bird", 19900, 500), "regular": ("Regular", 29900, None)}
TICKETS["student"] = ("Student", 9900, 300)


def sell(shop: Client) -> int:
    """Run a sale that starts with a rush. Returns the number of a paid order with two lines."""
    shop.create_item("hall", title="Main hall", capacity=2000)
    for item, (title, price, quota) in TICKETS.items():
        shop.create_item(item, title=title, price=price, capacity=quota, uses={"hall": 1})
    rng, began = random.Random(1), time.monotonic()
    for second in range(SECONDS):
        rate = 5 + 36 * min(second + 1, 4) / 4 * math.exp(-second / 14)
        for _ in range(round(rate * rng.uniform(0.8, 1.2))):
            item = rng.choices(list(TICKETS), (6, 3, 1))[0]
            customer, quantity = f"c-{rng.getrandbits(16):04x}", rng.choice((1, 1, 2, 2, 4))
            held = shop.place_order({item: quantity}, customer=customer, hold_seconds=2400)
            if isinstance(held, Order) and (luck := rng.random()) < 0.9 + 0.1 * (item == "early"):
                (shop.confirm if luck > 0.04 else shop.cancel)(held.number, held.request_id)
        time.sleep(max(0, began + second + 1 - time.monotonic()))  # noqa: TID251 - sets the pace
    paid = shop.place_order({"regular": 2, "student": 1}, customer="c-7f3a", hold_seconds=2400)
    shop.confirm(paid.number, paid.request_id)
    return paid.number


def make_pictures(browser: Browser, folder: Path, **quality: int) -> None:
    """Save a picture of each page in `folder`."""
    with tempfile.TemporaryDirectory() as data:
        store = RunningStore(Path(data), "--edition", "shop", "--currency", "$", demo=False)
        with contextlib.closing(store), Client(store.address, token=store.token("manage")) as shop:
            number = sell(shop)
            with browser.visit(store.address, {"width": 1200, "height": 600}, staff.GATE) as page:
                staff.sign_in(page, store.token("manage"))
                page.wait_for_selector(".bar")
                for name, query, shows in (
                    ("sale", "sale", ".bar"),
                    ("items", "items", 'tbody .badge[data-state="shared"]'),
                    ("item", "item&id=regular", ".tiles dd"),
                    ("order-list", "orders", "tbody"),
                    ("order", f"order&id={number}", ".history"),
                ):
                    page.goto(f"{store.address}?view={query}")
                    page.wait_for_selector(shows)
                    page.wait_for_timeout(500)
                    shot = page.screenshot(full_page=name != "order-list")
                    Image.open(io.BytesIO(shot)).save(folder / f"{name}.webp", **quality)
