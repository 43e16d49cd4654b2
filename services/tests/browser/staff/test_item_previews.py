"""The item dialogs show the store's preview, and a ticket needs only its room."""

import contextlib
from typing import Any, get_args

from emporium.core.contracts.preview.records import Kind
from tests.browser import test_ticket_shop
from tests.browser.browsing import CONFIRM, Browser, reaches, says
from tests.browser.running_store import RunningStore
from tests.browser.shopping import create
from tests.browser.staff import test_staff
from tests.browser.staff.staff import (
    GATE,
    READY,
    REVIEWED,
    add_item,
    agree,
    changes,
    choose_uses,
    describe_item,
    enter,
    figures_are,
    follow,
    inspect,
    press,
    sign_in,
    warns,
)
from tests.browser.staff.test_staff import MARKUP, new_item, order, signed_in
from tests.support.waiting import eventually

store, demo = test_staff.store, test_ticket_shop.demo
PREVIEW = "**/v1/item-preview"
SAVE = "Save changes"
FUTURE = "2040-03-01T10:00"
# Each is (kind, harmful, item, button, fields). The fields are in the form, or in the dialog.
EFFECTS = [
    ("seats_lost", True, "gig", SAVE, {"used-1": "lunch", "room-lunch": False}),
    ("seats_resold", True, "gig", SAVE, {"used-1": "arena"}),
    ("limits_room", True, "gig", SAVE, {"used-1": "arena"}),
    ("seats_kept", True, "meal", SAVE, {"used-1": "arena"}),
    ("units_resold", True, "lunch", "Set capacity", {"capacity": 500}),
    ("overfull", True, "club", "Resize", {"capacity": 4}),
    ("occupancy", False, "club", "Resize", {"capacity": 8}),
    ("free_to_order", True, "gift", "Open sale", {}),
    ("still_selling", True, "lunch", SAVE, {"sale_starts_at": FUTURE}),
    ("sale_opens", False, "late", "Open sale", {}),
    ("sale_closes", False, "gig", "Close sale", {}),
    ("rule_removed", True, "late", SAVE, {"limit_per_customer": ""}),
    ("retitled", False, "gig", SAVE, {"title": MARKUP}),
    ("price_jump", True, "gig", SAVE, {"price": 1250}),
]


def add(store: RunningStore, item: str, **fields: object) -> None:
    """Create an item without default fields."""
    store.write("POST", "v1/items", {"item": item, **fields})


def propose(page: Any, button: str, fields: dict[str, object]) -> None:
    """Open the dialog of an item's page with these values."""
    page.wait_for_selector(".tiles dd")
    later = dict(fields)
    for name in fields if button == SAVE else ():
        if (field := page.locator(f'main :is([name="{name}"], #{name})')).count():
            (field.select_option if name == "used-1" else field.fill)(str(later.pop(name)))
    page.get_by_role("button", name=button, exact=True).click()
    for name, value in later.items():
        field = page.locator(f'dialog [name="{name}"]')
        field.set_checked(value) if isinstance(value, bool) else field.fill(str(value))


def test_each_kind_of_effect_is_shown(browser: Browser, store: RunningStore) -> None:
    """Harmful effects are warnings, come first, and color the button. Nothing is written."""
    assert {kind for kind, *_ in EFFECTS} | {"unchecked"} == set(get_args(Kind))
    add(store, "club", capacity=10)
    add(store, "arena", capacity=100)
    create(store, "lunch", stock=100)
    create(store, "meal", uses={"lunch": 1})
    create(store, "gift", price=0, on_sale=False)
    create(store, "late", on_sale=False, limit_per_customer=2)
    add(store, "gig", price=1250, capacity=10, uses={"club": 1})
    add(store, "child", price=500, uses={"club": 1})
    order(store, "gig", 6)
    order(store, "meal", 2)
    before = store.get("v1/items")["items"]
    with signed_in(browser, store, "view=items") as page:
        page.on("dialog", lambda leaving: leaving.accept())
        for kind, harmful, item, button, fields in EFFECTS:
            page.goto(f"{store.address}?view=item&id={item}")
            propose(page, button, fields)
            page.wait_for_selector(READY)
            effect = page.locator(f'dialog [data-effect="{kind}"]')
            assert effect.get_attribute("class") == ("warning" if harmful else None), kind
            assert page.locator(f"{CONFIRM}.danger").count() == harmful, kind
            assert page.locator("dialog [data-effect]:not(.warning) ~ .warning").count() == 0
            assert page.locator("img").count() == 0
    assert store.get("v1/items")["items"] == before


def test_only_a_previewed_change_can_be_sent(browser: Browser, store: RunningStore) -> None:
    """The preview is late, then fails, and then an order makes the change harmful."""
    add(store, "cellar", capacity=10)
    ticket = new_item(store, uses={"cellar": 1})
    with signed_in(browser, store, "view=item&id=cellar") as page:
        propose(page, "Resize", {"capacity": 9})
        changes(page, 10, 9)
        held: list[Any] = []
        page.route(PREVIEW, lambda route: held.append(route))  # noqa: PLW0108
        for size in (7, 5):
            enter(page, capacity=size)
            assert page.locator(CONFIRM).is_disabled()

        def of_size(size: int) -> list[Any]:
            return [x for x in held if x.request.post_data_json["change"][0]["capacity"] == size]

        eventually(lambda: page.evaluate("1") and of_size(7) and of_size(5), "both previews")
        held.remove(late := of_size(7)[0])
        with page.expect_request_finished(lambda each: each == late.request):
            late.continue_()
        page.evaluate("fetch('healthz').then(() => new Promise(requestAnimationFrame))")
        assert page.locator(CONFIRM).is_disabled()
        page.route(PREVIEW, lambda route: route.continue_())
        for route in held:
            route.continue_()
        changes(page, 10, 5)

        page.route(PREVIEW, lambda route: route.abort())
        reaches(page, "dialog .problem", "retrying")
        assert page.locator(CONFIRM).is_disabled()
        page.unroute(PREVIEW)
        page.wait_for_selector(f"{READY}:not(.danger)")
        assert page.locator(REVIEWED).is_hidden()

        order(store, ticket, 6)
        warns(page, "overfull")
        page.locator(CONFIRM).click()
        page.wait_for_selector(f"{REVIEWED}:invalid")
        enter(page, capacity=6)
        page.wait_for_selector(REVIEWED, state="hidden")
        agree(page)
    assert store.get("v1/items/cellar")["capacity"] == 6


def test_a_ticket_needs_only_its_room(browser: Browser, store: RunningStore) -> None:
    """A second ticket shows the room's occupancy, and an own limit comes and goes."""
    with signed_in(browser, store, "view=item") as page:
        inspect(page, "new-kind")
        describe_item(page, "ticket")
        page.get_by_role("link", name="Add a room").click()
        enter(page, item="loft", title=MARKUP, capacity=60)
        inspect(page, "new-room")
        press(page, "Create item")
        agree(page)
        assert store.get("v1/items/loft")["on_sale"] is False
        add_item(page, "ticket", "loft", item="may", price=20)
        order(store, "may", 18)

        follow(page, "Items")
        follow(page, "Add item")
        describe_item(page, "goods", stock=3)
        describe_item(page, "ticket", item="june", title=MARKUP, price=20)
        press(page, "Create item")
        page.wait_for_selector(".use select:focus")
        choose_uses(page, {"loft": 1})
        inspect(page, "new-ticket")
        press(page, "Create item")
        says(page, 'dialog [data-effect="occupancy"]', "18")
        assert page.locator("dialog .warning:visible").count() == 0
        assert "999" not in page.locator("dialog").inner_text()
        inspect(page, "new-ticket-preview")
        agree(page)

        press(page, "Set own limit")
        assert page.wait_for_selector('dialog [name="capacity"]').input_value() == ""
        enter(page, capacity=5)
        changes(page, 42, 5)
        agree(page)
        figures_are(page, Remaining="5")
        press(page, "Set own limit")
        page.locator('[name="remove"]').check()
        changes(page, 5, 42)
        assert "999" not in page.locator("dialog").inner_text()
        inspect(page, "own-limit")
        agree(page)
        figures_are(page, Remaining="42")


def test_the_example_shop_offers_a_ticket_with_the_defaults(browser: Browser, demo: Any) -> None:
    """Staff enter only its room, id and price."""
    url, cluster = demo
    with browser.visit(cluster.frontends()[0], shows=GATE) as page:
        sign_in(page, (cluster.folder.root / "manage-token").read_text().strip())
        add_item(page, "ticket", "hall", item="senior", price=50)
    with contextlib.closing(browser.chromium.new_page()) as page:
        eventually(lambda: page.goto(url) and page.get_by_label("senior").count(), "the offer")
        page.get_by_label("senior").select_option("2")
        page.get_by_text("Check out").click()
        page.wait_for_selector("text=pay by card")
