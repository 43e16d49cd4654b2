"""A name that an editor has respelled never creates a second item."""

import csv
import io
from dataclasses import replace

import pytest

from emporium import ReadItem
from emporium.admin.importing.import_plan import plan_import
from emporium.admin.importing.store_items import as_file_items
from emporium.core.ops.text_files import FileError
from emporium.editions.files import items_as_lines, parse_items
from emporium.editions.item_files import reader
from emporium.editions.item_files.options import ReadOptions
from emporium.local.errors import LocalError

STRAIGHT, CURLY = "Children's ticket", "Children\u2019s ticket"
SPELLINGS = [
    (STRAIGHT, CURLY),
    (STRAIGHT, "Children\u00b4s Ticket"),
    ('The "Gala" night', "The \u201eGala\u201c night"),
    ('Le "Gala"!', "Le \u00ab\u202fGala\u202f\u00bb\u00a0!"),
    ("12'' pizza", "12\u2033 pizza"),
    ("Day pass - Sunday", "Day pass \u2013 Sunday"),
    ("Day pass--Sunday", "Day pass\u2014Sunday"),
    ("Ages 6-12", "Ages 6\u201312"),
    ("T-shirt", "T\u2011shirt"),
    ("Day pass", "Day\u200b pass\u200e"),
    ("Tageskarte", "Tages\u00adkarte"),
    ("Coffee and more...", "Co\ufb00ee and more\u2026"),
    ("1/2 day", "\u00bd day"),
    ("Mug \u2764", "Mug \u2764\ufe0f"),
    ("ペン(2)", "ﾍﾟﾝ\uff08\uff12\uff09"),
    ("Дитячий м'яч", "Дитячий м\u02bcяч"),
    ("Kid's long name " * 8 + "x", "Kid\u2019s long name " * 8 + "x"),
]
BOTH_WAYS = [*SPELLINGS, *((second, first) for first, second in SPELLINGS)]


def table(*names, price=8, header=("name",)):
    """A file with a row for each name, or for each tuple of cells."""
    rows = [(*([each] if isinstance(each, str) else each), price, 40) for each in names]
    csv.writer(text := io.StringIO()).writerows([(*header, "price", "stock"), *rows])
    return text.getvalue()


def created(*texts):
    """The items that these files create, each without regard to the others."""
    items = [each for text in texts for each in reader.parse(text, "file", ReadOptions()).items]
    return {
        x.item: ReadItem(x.item, x.title, x.topic, x.price, x.stock, 1, cached=False) for x in items
    }


def writes(text, stored):
    options = ReadOptions(is_import=True, stored_items=lambda: as_file_items(stored))
    plan = plan_import(reader.parse(text, "file", options), stored, set_stock=False)
    return {each.item: each.values for each in plan.writes}


def test_the_ids_of_earlier_releases_are_still_derived():
    assert [*created(table(STRAIGHT), table(CURLY))] == [
        "children-s-ticket-ae355cb193",
        "childrens-ticket-6b5355c5e7",
    ]


@pytest.mark.parametrize(("first", "second"), BOTH_WAYS)
def test_either_spelling_updates_the_item(first, second):
    """Also after an import has stored the other spelling as the title."""
    [(item, before)] = created(table(first)).items()
    for title in first, second:
        for name in first, second:
            found = writes(table(name, price=9), {item: replace(before, title=title)})
            assert {key: values["price"] for key, values in found.items()} == {item: 900}


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("Café crème", "Cafe\u0301\u00a0cre\u0300me"),
        ("Lego(R) set", "Lego® set"),
        ("Print 4x6", "Print 4\u00d76"),
        ("Kite(tm)", "Kite™"),
    ],
)
def test_a_symbol_updates_or_names_the_item(first, second):
    for old, new in (first, second), (second, first):
        stored = created(table(old))
        try:
            outcome = str([*writes(table(new, price=9), stored)])
        except LocalError as error:
            outcome = str(error)
        assert min(stored) in outcome


@pytest.mark.parametrize(
    ("first", "second"),
    [(STRAIGHT, CURLY), (CURLY, STRAIGHT), ("K\u20111", "K-1"), ("ペン", "ペン\u200b")],
)
def test_an_item_that_staff_have_retitled_is_named(first, second):
    [(item, before)] = created(table(first)).items()
    with pytest.raises(LocalError, match=f"file:2.* {item},"):
        writes(table(second), {item: replace(before, title="Junior")})


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("C++ Primer", "C# Primer"),
        ("C Primer", "C# Primer"),
        ("5' cable", '5" cable'),
        ("Rose wine", "Rosé wine"),
        ("Freezer 5", "Freezer \u22125"),
        ("Tea 1.5 kg", "Tea 15 kg"),
        ("ペン", "タオル"),
    ],
)
def test_other_names_are_other_items(first, second):
    assert writes(table(second), created(table(first))).keys() == created(table(second)).keys()
    assert len(created(table(first, second))) == 2


@pytest.mark.parametrize("is_stored", [False, True])
def test_two_spellings_in_one_file_are_a_duplicate(is_stored):
    with pytest.raises(FileError, match=r"file:3.*line 2"):
        writes(table(CURLY, STRAIGHT), created(table(STRAIGHT)) if is_stored else {})


def test_a_row_without_an_id_cannot_repeat_a_row_with_it():
    stored = created(table(STRAIGHT))
    with pytest.raises(LocalError, match=f"file:3.*{min(stored)}"):
        writes(table((min(stored), STRAIGHT), ("", CURLY), header=("id", "name")), stored)


def test_a_normalized_file_finds_the_item_too():
    """`check-items --output` has derived the id without the store."""
    stored, text = created(table(STRAIGHT)), items_as_lines(parse_items(table(CURLY)))
    assert writes(text, stored).keys() == stored.keys()


def test_two_stored_spellings_stay_apart_and_a_third_is_ambiguous():
    stored = created(table(STRAIGHT), table(CURLY))
    assert writes(table(STRAIGHT, CURLY, price=9), stored) == {x: {"price": 900} for x in stored}
    with pytest.raises(LocalError, match="|".join(stored)):
        writes(table("Children`s ticket"), stored)


def test_a_retyped_inactive_row_takes_the_item_off_sale_or_names_it():
    [(item, before)] = created(table(STRAIGHT)).items()
    text = table((CURLY, "inactive"), header=("name", "status"))
    assert writes(text, {item: before}) == {item: {"on_sale": False}}
    with pytest.raises(LocalError, match=item):
        writes(text, {item: replace(before, title="Junior")})


@pytest.mark.parametrize("retyped", ["L", "ML"])
def test_retyped_variants_keep_their_ids(retyped):
    def shirts(curly, price):
        rows = [(CURLY if size in curly else STRAIGHT, size) for size in "SML"]
        return table(*rows, price=price, header=("name", "size"))

    stored = created(shirts("", 8))
    assert writes(shirts(retyped, 9), stored).keys() == stored.keys()
