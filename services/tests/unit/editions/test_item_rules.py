"""An item never goes on sale without a rule that its file states."""

from datetime import datetime

import pytest

from emporium.core.ops.text_files import FileError
from emporium.editions.item_files import reader
from emporium.editions.item_files.options import ReadOptions
from tests.unit.editions.test_item_accounting import TIME, rules
from tests.unit.editions.test_item_decisions import error_of, ignoring, parsed, values
from tests.unit.editions.test_workbooks import ods

IMPORT = {"is_import": True}


def stamp(text):
    """A time with an offset, in ms."""
    return int(datetime.fromisoformat(text).timestamp() * 1000)


@pytest.mark.parametrize(
    ("header", "cell", "uses"),
    [
        ("uses", "hall", {"hall": 1}),
        ("uses", "HALL-A", {"HALL-A": 1}),
        ("uses", "hall lunch", {"hall": 1, "lunch": 1}),
        ("USES", "hall lunch:2", {"hall": 1, "lunch": 2}),
    ],
)
def test_a_bare_id_in_uses_takes_one_unit(header, cell, uses):
    """The item may be only in the store."""
    text = f"id,price,capacity,{header}\nadult,20,40,{cell}\nmug,1,5,-"
    assert list(map(dict, rules(text, "uses", **IMPORT))) == [uses, {}]


@pytest.mark.parametrize(
    "cell", ["Cooking", "DIY", "cleans floors", "Dilute 1:10", "30", "3 months"]
)
def test_prose_under_uses_is_no_rule(cell):
    """The user decides."""
    found = ignoring(f"id,price,stock,Uses\na,1,1,{cell}", **IMPORT)
    assert found.items[0].attributes is None


@pytest.mark.parametrize(
    ("header", "cell"),
    [
        ("Limit", "two"),
        ("Limit", "2 each"),
        ("Max per person", "-1"),
        ("On sale", "soon"),
        ("On sale", "✓"),
        ("Sale starts", "2040-03-01 10:00"),
        ("SALE ENDS", "May"),
        ("Sale start", "2040-03-01"),
        ("Uses", "hall:0"),
        ("Sale status", "on request"),
        ("Status", "2"),
        ("Hidden", "until May"),
    ],
)
def test_an_unreadable_rule_stops_the_file(header, cell):
    """The message names the cell and the option that gets past it."""
    text = f"id,price,stock,{header}\na,1,1,{cell}"
    message = error_of(text, **IMPORT)
    assert message.startswith(f"f:2: {header}: ")
    assert "--ignore-column" in message
    assert not parsed(text, ignored_columns=(header,), **IMPORT).warnings


def test_a_time_beside_a_discount_is_not_dropped():
    """A row without a discount cannot have a discount period."""
    text = f"id,price,stock,Discount %,Sale starts\ngala,45,9,,{TIME}"
    assert "--column sale_starts_at=" in error_of(text)
    assert rules(text, "sale_starts_at", columns={"sale_starts_at": "Sale starts"}) == [stamp(TIME)]


@pytest.mark.parametrize(
    ("cell", "zone", "expected"),
    [
        ("2040-03-01 10:00", "Europe/Berlin", "2040-03-01T10:00+01:00"),
        ("2040-07-01T10:00:30", "Europe/Berlin", "2040-07-01T10:00:30+02:00"),
        ("2040/3/1 9:00", "-05:00", "2040-03-01T09:00-05:00"),
        ("1.3.2040 10:00", "UTC+05:30", "2040-03-01T10:00+05:30"),
        ("13/03/2040 10:00", "UTC", "2040-03-13T10:00Z"),
        ("3/13/2040 7:30 PM", "UTC", "2040-03-13T19:30Z"),
        ("3/3/2040 12:00 am", "UTC", "2040-03-03T00:00Z"),
        (TIME, "Asia/Tokyo", TIME),
    ],
)
def test_the_option_gives_a_time_its_zone(cell, zone, expected):
    """A time with an offset keeps it."""
    text = f"id,price,Sale starts\na,1,{cell}"
    assert rules(text, "sale_starts_at", time_zone=zone) == [stamp(expected)]


def test_a_sale_includes_the_whole_day_of_a_bare_date():
    """This day has only 23 hours."""
    text = "id,price,Sale starts,Sale ends\na,1,2030-03-31,2030-03-31"
    assert "--time-zone" in error_of(text)
    window = parsed(text, time_zone="Europe/Berlin").items[0].attributes
    assert window.sale_starts_at == stamp("2030-03-31T00:00+01:00")
    assert window.sale_ends_at == stamp("2030-04-01T00:00+02:00")


@pytest.mark.parametrize(
    "cell",
    [
        *("2030-03-31 02:30", "2030-10-27 02:30", "01/02/2040 10:00", "13/02/40", "2040-02-30"),
        *("2040-03-01 13:00 pm", "2040-03-01 25:00", "1969-01-01", "9999-12-31", "0001-01-01"),
    ],
)
def test_a_time_must_name_exactly_one_moment(cell):
    """Daylight saving skips the first and repeats the second."""
    text = f"id,price,Sale ends\na,1,{cell}"
    assert error_of(text, time_zone="Europe/Berlin").startswith("f:2: Sale ends: ")


@pytest.mark.parametrize("zone", ["Mars/Base", "localtime", "Europe", "+25:00", "../x"])
def test_an_unknown_zone_is_an_error(zone):
    """So is the machine's own zone."""
    assert zone in error_of("id,price,Sale ends\na,1,2040-03-01", time_zone=zone)


def test_a_workbook_s_date_cell_needs_the_zone(tmp_path):
    """It has no offset."""
    cell = ('office:value-type="date" office:date-value="2040-03-01T10:00:00"', "1/3/40")
    path = ods(tmp_path / "f", [("id", "price", "Sale starts"), ("a", 1, cell)])
    with pytest.raises(FileError, match="--time-zone"):
        reader.read(path, ReadOptions())
    (item,) = reader.read(path, ReadOptions(time_zone="+01:00")).items
    assert item.attributes.sale_starts_at == stamp(TIME)


@pytest.mark.parametrize("tick", ["x", "X"])
def test_an_unticked_row_stays_closed(tick):
    """An import closes an existing item too."""
    text = f"id,price,stock,{{}}\na,1,1,{tick}\nb,1,1,"
    for header in ("On sale", "on_sale", "ON SALE"):
        found = parsed(text.format(header), **IMPORT)
        assert [each.on_sale for each in found.items] == [True, False]
        assert "on_sale" in found.sources[1].given
    assert not parsed(text.format("On sale")).warnings
    assert parsed(text.format("Active")).inactive == {"b": 3}
    assert parsed(text.format("Hidden")).inactive == {"a": 2}


@pytest.mark.parametrize("header", ["On sale", "Active"])
def test_an_empty_cell_among_only_yes_is_an_error(header):
    """It could mean no, or the default."""
    assert error_of(f"id,price,{header}\na,1,yes\nb,1,").startswith(f"f:3: {header}: ")


@pytest.mark.parametrize(
    "text",
    [
        "id,price,on_sale\na,1,true\nb,1,",
        "Handle,Title,Variant Price,Published\na,A,1,TRUE\nb,B,1,",
        "Handle,Title,Variant Price,Status\na,A,1,active\nb,B,1,unlisted",
    ],
)
def test_a_format_s_own_defaults_close_nothing(text):
    """These cells are no rules."""
    assert values(text, "on_sale") == [True, True]
