"""A column `Status` stops the file unless its values are known states of sale."""

import pytest

from tests.unit.editions.test_item_decisions import error_of


def table(header, *cells):
    """A row for each cell."""
    rows = (f"p{number},5,9,{cell}" for number, cell in enumerate(cells))
    return "\n".join([f"sku,price,stock,{header}", *rows])


@pytest.mark.parametrize(
    "text",
    [
        *(table("Status", "New", known) for known in ("Draft", "Active", "Sold out", "no")),
        table("Status", "drfat", "active"),
        *(table("Status", x) for x in ("Discontinud", "Temporarily unavailable", "On hold", "2")),
        *(table("Status", x, "New") for x in ("Recalled", "Do not sell")),
        table("Status", "New", "Refurbished"),
        table("Availability", "preorder", "in stock"),
        table("Sale status", "Waitlist"),
        table("Active", "✓", ""),
        "Handle,Title,Variant Price,Status\na,A,1,embargoed",
    ],
)
def test_an_unknown_state_of_sale_stops_the_file(text):
    """The error names the row, and the option that ignores the column."""
    assert "--ignore-column" in error_of(text).splitlines()[0]
    assert error_of(text).startswith("f:2: ")
