"""A column `Status` decides what is sold only if it has a state of sale."""

import pytest

from tests.unit.editions.test_item_decisions import error_of, parsed


def table(header, *cells):
    """A row for each cell."""
    rows = (f"p{number},5,9,{cell}" for number, cell in enumerate(cells))
    return "\n".join([f"sku,price,stock,{header}", *rows])


@pytest.mark.parametrize("header", ["Status", "Product status", "Estado"])
@pytest.mark.parametrize(
    "cells", [("New", "Refurbished"), ("New", "", "Open box"), ("Used",), ("Returned", "Grade 2")]
)
def test_a_condition_is_reported_as_unused(header, cells):
    """Every row is sold, as in 0.5.0."""
    found = parsed(table(header, *cells))
    assert [each.on_sale for each in found.items] == [True] * len(cells)
    assert "status" not in found.columns
    assert header in error_of(table(header, *cells), strict=True)


@pytest.mark.parametrize(
    "text",
    [
        *(table("Status", "New", known) for known in ("Draft", "Active", "Sold out", "no")),
        table("Status", "drfat", "active"),
        *(table("Status", x) for x in ("Discontinud", "Temporarily unavailable", "On hold", "2")),
        *(table("Status", x, "New") for x in ("Recalled", "Do not sell")),
        table("Sale status", "Waitlist"),
        table("Active", "✓", ""),
        "Handle,Title,Variant Price,Status\na,A,1,embargoed",
    ],
)
def test_an_unknown_state_of_sale_stops_the_file(text):
    """Another value, a near miss, the column's name or the shop's format shows what it is."""
    assert "--ignore-column" in error_of(text).splitlines()[0]
    assert error_of(text).startswith("f:2: ")
