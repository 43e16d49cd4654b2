"""Staff size rooms and move ticket types between them, also before the upgrade is finalized."""

import contextlib
from pathlib import Path
from typing import Any

from emporium.local.folder import StoreFolder
from tests.browser.browsing import Browser, reaches, says
from tests.browser.running_store import RunningStore
from tests.browser.shopping import card, create
from tests.browser.staff import test_staff
from tests.browser.staff.staff import (
    NOTICE,
    READY,
    REVIEWED,
    agree,
    changes,
    choose_uses,
    describe_item,
    enter,
    figures_are,
    follow,
    inspect,
    press,
    warns,
)
from tests.browser.staff.test_dialogs import overtaken
from tests.browser.staff.test_staff import new_item, order, signed_in
from tests.support.in_memory.store_history import History, write_disks

store = test_staff.store
ROOM = {"price": 0, "on_sale": False}


def seats(store: RunningStore, item: str) -> tuple[int | None, ...]:
    """The capacity, the occupied units and the stock."""
    return tuple(map(store.get(f"v1/items/{item}").get, ("capacity", "occupied", "stock")))


def move(page: Any, store: RunningStore, ticket: str, room: str) -> None:
    """Ask to make the room the ticket type's only used item."""
    page.goto(f"{store.address}?view=item&id={ticket}")
    page.wait_for_selector(".tiles dd")
    choose_uses(page, {room: 1})
    press(page, "Save changes")


def test_a_room_is_created_resized_and_converted(browser: Browser, store: RunningStore) -> None:
    """Zero is a size, and an order in an overfull room can still be reduced."""
    with signed_in(browser, store, "view=item") as page:
        describe_item(page, "room", item="club", capacity=10)
        press(page, "Create item")
        agree(page)
        store.write("PATCH", "v1/items/club", {"price": 500, "on_sale": True})
        page.wait_for_selector('[name="price"]')
        number = order(store, "club", 10)["number"]
        figures_are(page, Capacity="10", Occupied="10", Remaining="0")
        press(page, "Resize")
        enter(page, capacity=0)
        page.locator(REVIEWED).check()
        with overtaken(page, "v1/items/club"):
            store.write("PATCH", "v1/items/club", {"capacity": 7})
        says(page, 'dialog [role="alert"]', "7")
        page.locator(REVIEWED).check()
        inspect(page, "resize")
        agree(page)
        reaches(page, ".badge", "overfull")
        inspect(page, "overfull")

        page.goto(f"{store.address}?view=order&id={number}")
        press(page, "Reduce")
        enter(page, **{"keep-0": 8})
        agree(page)
        assert seats(store, "club") == (0, 8, 0)

        store.write("PATCH", "v1/items/club", {"capacity": 12})
        page.goto(f"{store.address}?view=item&id=club")
        press(page, "Resize")
        page.locator('[name="remove"]').check()
        agree(page)
    assert seats(store, "club") == (None, None, 4)


def test_a_swap_of_rooms_does_what_its_preview_says(browser: Browser, store: RunningStore) -> None:
    """Both rooms start without a capacity, so the first stays occupied until it gets one."""
    for room, size, ticket, sold in (("small", 40, "rock", 40), ("big", 100, "jazz", 10)):
        create(store, room, stock=size, **ROOM)
        create(store, ticket, stock=500, uses={room: 1})
        order(store, ticket, sold)
    with signed_in(browser, store, "view=items") as page:
        move(page, store, "rock", "big")
        changes(page, 90, 50)
        warns(page, "seats_kept", "small")
        inspect(page, "move")
        agree(page)
        assert (seats(store, "big"), seats(store, "small")) == ((100, 50, 50), (None, None, 0))
        move(page, store, "jazz", "small")
        enter(page, **{"size-small": 40})
        changes(page, 50, 60)
        changes(page, 0, 30)
        page.locator(REVIEWED).check()
        agree(page)
        assert (seats(store, "big"), seats(store, "small")) == ((100, 40, 60), (40, 10, 30))
        follow(page, "Sale")
        says(page, '.capacity[data-item="small"] li.sold', "10")
        move(page, store, "rock", "small")
        warns(page, "overfull", "10")


def test_a_size_that_frees_seats_must_be_typed(browser: Browser, store: RunningStore) -> None:
    """The barn has 40 seats. Staff restocked it after a move, so its units add up to 80."""
    create(store, "barn", "field", stock=40, **ROOM)
    create(store, "folk", stock=500, uses={"barn": 1})
    create(store, "soul", stock=500)
    order(store, "folk", 40)
    store.write("PATCH", "v1/items/folk", {"uses": {"field": 1}})
    store.write("PATCH", "v1/items/barn", {"restock": 40})
    with signed_in(browser, store, "view=item&id=barn") as page:
        press(page, "Set capacity")
        assert page.wait_for_selector('dialog [name="capacity"]').input_value() == ""
        move(page, store, "soul", "barn")
        size = page.wait_for_selector('dialog [name="size-barn"]:invalid')
        page.locator('[name="room-barn"]').uncheck()
        assert page.locator("dialog :invalid").count() == 0
        page.locator('[name="room-barn"]').check()
        size.type("40")
        changes(page, "none", 40)
        agree(page)
    assert seats(store, "barn") == (40, 0, 40)


def test_the_parts_of_a_bundle_keep_their_stock(browser: Browser, store: RunningStore) -> None:
    """Only an item with orders gets a note about its new title."""
    cap, pack, sold = (new_item(store) for _ in range(3))
    order(store, sold)
    with signed_in(browser, store, "view=items") as page:
        move(page, store, pack, cap)
        agree(page)
        assert seats(store, cap) == (None, None, 10)
        enter(page, title="Pack of 2041")
        press(page, "Save changes")
        says(page, "dialog ins", "2041")
        assert page.locator("dialog [data-effect]").count() == 0
        order(store, pack, hold_seconds=600)
        page.wait_for_selector('dialog [data-effect="retitled"]')
        inspect(page, "title")
        page.on("dialog", lambda leaving: leaving.accept())
        move(page, store, sold, cap)
        agree(page)
    assert seats(store, cap) == (None, None, 8)  # the hold, and the earlier sale


def test_a_hall_with_a_stock_converts_after_the_upgrade(browser: Browser, tmp_path: Path) -> None:
    """At level 6, a new room asks to finalize, and every page counts the earlier sales."""
    history = History(6)
    write_disks(
        StoreFolder(tmp_path / "data"), {"catalog": history.catalog, "order": history.order}
    )
    with contextlib.closing(RunningStore(tmp_path, demo=False)) as shop:
        create(shop, "hall", stock=40, **ROOM)
        create(shop, "vip", stock=100)
        assert shop.get("v1/sales?select=current")["status"] == 409
        order(shop, "vip", 13)
        order(shop, "vip", 4, hold_seconds=600)
        with signed_in(browser, shop, "view=item") as page:
            describe_item(page, "room", item="annex", capacity=5)
            press(page, "Create item")
            page.locator(READY).click()
            says(page, NOTICE, "finalize")
            assert shop.get("v1/items/annex")["status"] == 404
            page.on("dialog", lambda leaving: leaving.accept())
            move(page, shop, "vip", "hall")
            says(page, '[data-effect="occupancy"]', "17")
            agree(page)
            shop.write("PATCH", "v1/items/hall", {"deduct_earlier_sales": False})
            follow(page, "Cluster")
            says(page, card("hall"), "17")
            says(page, "#promises", "0 oversold")
            follow(page, "Items")
            says(page, 'tbody tr:has([value="vip"])', "17")
            order(shop, "vip", 29)
            follow(page, "Cluster")
            says(page, "#promises.bad", "1 oversold")
            follow(page, "Sale")
            reaches(page, "#verdict", "degraded")
            says(page, ".capacity li.seatless", "6")
            inspect(page, "uncounted")
            page.locator("#problems a").click()
            press(page, "Deduct earlier sales", "checkbox")
            press(page, "Save changes")
            agree(page)
            figures_are(page, Remaining="0")

            shop.run("upgrade", "finalize")
            press(page, "Set capacity")
            warns(page, "overfull", "46")
            inspect(page, "convert")
            agree(page)
        assert seats(shop, "hall") == (40, 46, 0)
