"""The staff's pages show an order's reference."""

import csv

from tests.browser.browsing import Browser, says
from tests.browser.running_store import RunningStore
from tests.browser.staff import test_staff
from tests.browser.staff.staff import agree, enter, follow, inspect, press
from tests.browser.staff.test_staff import MARKUP, order, signed_in

store = test_staff.store
REFERENCE = f'={MARKUP}, "x"'


def test_a_reference_stays_text_and_survives_a_reduction(
    browser: Browser, store: RunningStore
) -> None:
    """The guest list's file keeps a row in which both the customer and the reference are quoted."""
    items = [{"item": "hall", "capacity": 9}, {"item": "seat", "price": 100, "uses": {"hall": 1}}]
    store.write("POST", "v1/items", {"items": items})
    number = order(store, "seat", 2, customer='Doe, "J"', reference=REFERENCE)["number"]
    with signed_in(browser, store, "view=orders") as page:
        says(page, "tbody", REFERENCE)
        inspect(page, "orders-reference")
        follow(page, f"Order #{number}")
        press(page, "Reduce")
        enter(page, **{"keep-0": 1})
        agree(page)
        says(page, "h1", str(number + 1))
        says(page, ".stack", REFERENCE)
        inspect(page, "order-reference")

        page.goto(f"{store.address}?view=item&id=hall")
        says(page, ".guests", REFERENCE)
        with page.expect_download() as started:
            page.locator('[aria-label="Guest list"]').get_by_text("Download CSV").click()
        rows = csv.DictReader(started.value.path().read_text("utf-8-sig").splitlines())
        assert [(row["quantity"], row["reference"]) for row in rows] == [("1", f"'{REFERENCE}")]
