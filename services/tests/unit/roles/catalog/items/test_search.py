"""Searching and paging the inventory."""

from itertools import product
from unicodedata import normalize

import pytest

from emporium.core.contracts.messages.events import ItemState
from emporium.core.contracts.messages.shop_requests import ItemEdit
from emporium.roles.catalog.items import search
from emporium.roles.catalog.items.inventory import Inventory


@pytest.fixture
def inventory():
    """Several blocks of items."""
    found = Inventory()
    for n in range(1_000):
        title = f"{('Red', 'Blue', 'Größe')[n % 3]} mug"
        found.create(ItemState(f"sku-{n}", title, ("Cups", "cups")[n % 2], 1, 1))
    return found


def ids(page):
    """The ids of a page's items."""
    return [item.item for item in page[0]]


@pytest.mark.parametrize("work", [0, search.MAX_WORK])
@pytest.mark.parametrize("topic", ["", "Cups", "none"])
@pytest.mark.parametrize(
    "text", ["", "MUG red", "red blue", "GRÖSSE 25", "u-99 cup", ".*", "mugcups"]
)
def test_paged_search_results_equal_a_full_scan(inventory, monkeypatch, text, topic, work):
    """This also holds when each query reaches its work limit."""
    monkeypatch.setattr(search, "MAX_WORK", work)
    pages = [inventory.search(text, topic, "", 70)]
    while pages[-1][1]:
        pages.append(inventory.search(text, topic, pages[-1][1], 70))
    words = text.casefold().split()
    assert [item for page in pages for item in ids(page)] == [
        each.item
        for each in inventory.topic(topic)
        if all(word in f"{each.item} {each.title} {each.topic}".casefold() for word in words)
    ]


def test_an_edited_item_is_found_by_its_new_title_only(inventory):
    inventory.edit(inventory["sku-998"], ItemEdit("sku-998", title="Red and blue"))
    assert ids(inventory.search("blue red", "", "", 0)) == ["sku-998"]
    assert inventory.search("998 mug", "", "", 0) == ([], "")


def test_paging_by_topic_continues_in_place_after_the_cursors_item_moves_to_another_topic(
    inventory,
):
    """The list continues at the item's former position."""
    _, cursor = inventory.page("Cups", "", 2)
    inventory.edit(inventory[cursor], ItemEdit(cursor, topic="other"))
    assert ids(inventory.page("Cups", cursor, 1)) == ["sku-4"]
    assert ids(inventory.search("mug", "Cups", cursor, 1)) == ["sku-4"]


@pytest.mark.parametrize("count", [1, search.PENDING_EDITS, 700])
def test_search_finds_only_the_latest_titles_after_few_or_many_edits(inventory, count):
    """The second edit of an item replaces the first."""
    names = [f"sku-{n}" for n in range(999, 999 - count, -1)]
    for title in ("Plate", "Bowl"):
        for name in names:
            inventory.edit(inventory[name], ItemEdit(name, title=title))
    inventory.create(ItemState("new", "Bowl", "", 1, 1))
    assert inventory.search("plate", "", "", 0) == ([], "")
    assert ids(inventory.search("bowl", "", "", 2)) == [*names[::-1], "new"][:2]


@pytest.mark.parametrize(
    ("pairs", "equal"),
    [
        ("Crème/creme Straße/STRASSE Søren/soren Łódź/lodz Œuf/oeuf Ǽ/ae Đặng/dang", True),
        ("İZMİR/izmir Kap\u0131/KAPI Καφές/ΚΑΦΕΣ Ёлка/елка שָׁלוֹם/שלום كِتَاب/كتاب", True),
        ("мой/мои ガス/カス कुल/कल ข้าว/ขาว 한/하 ≠/= ñ/\u0303", False),
    ],
)
def test_search_ignores_accents_unless_they_form_a_distinct_letter(pairs, equal):
    """This holds for the query and for the item, in composed and decomposed form."""
    for pair, step, form in product(pairs.split(), (1, -1), ("NFC", "NFD")):
        title, text = normalize(form, pair).split("/")[::step]
        found = Inventory()
        found.create(ItemState("1", title, "Café", 1, 1))
        found.create(ItemState("2", title, "Cafe", 1, 1))
        assert ids(found.search(f"{normalize('NFC', title)} CAFÉ", "", "", 0)) == ["1", "2"]
        assert ids(found.search(text, "Café", "", 0)) == ["1"] * equal, pair
