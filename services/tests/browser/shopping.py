"""What a visitor does in the shop and the cart."""

from typing import Any

from tests.browser.running_store import RunningStore

CHECKOUT = '#view-cart [name="checkout"]'
HOLD = '#view-cart [name="hold"]'
RECEIPT = "#view-cart .purchases > li"
OUTCOME = "#view-cart .outcome"


def card(item: str) -> str:
    """The selector of an item in the shop."""
    return f'.items [data-item="{item}"]'


def create(store: RunningStore, *items: str, **fields: object) -> None:
    """Add items; by default each has 10 units at 12.50."""
    rows = [{"item": item, "price": 1250, "stock": 10, **fields} for item in items]
    store.write("POST", "v1/items", {"items": rows})


def search(page: Any, text: str, *items: str) -> None:
    """Search, and wait until the shop lists exactly these items."""
    page.locator("#find").fill(text)
    lists(page, *items)


def lists(page: Any, *items: str) -> None:
    """Wait until the shop lists exactly these items."""
    shown = "[...document.querySelectorAll('.items > li')].map(li => li.dataset.item).join()"
    page.wait_for_function(f"wanted => {shown} === wanted", arg=",".join(items))


def fill_cart(page: Any, *items: str) -> None:
    """Add one unit for each mention of an item, and open the cart."""
    page.locator("#tab-shop").click()
    for item in items:
        page.locator(f'{card(item)} [name="add"]').press("Enter")
    page.locator("#tab-cart").click()


def order_is(page: Any, state: str, within: str = RECEIPT) -> None:
    """Wait until an order is shown in this state."""
    page.wait_for_selector(f'{within} .state[data-state="{state}"]')


def last_order(store: RunningStore) -> Any:
    """The store's newest order."""
    return store.get("v1/ledger?limit=1", 1)["orders"][0]
