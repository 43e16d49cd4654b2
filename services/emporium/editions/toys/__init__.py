"""The toy store: the edition of the course designs 003 and 004 (docs/teaching/presets.md).
Customers buy.

`items_NNN.csv` and `config_NNN` are made from what the programs of the designs say; their documents
have no data.
"""

from __future__ import annotations

from typing import Final

from emporium.contracts.csv_table import Table
from emporium.contracts.edition import StoreDefaults
from emporium.editions.market import Market

DESIGNS: Final = ("003", "004")


class Toys(Market):
    """The toy store of one design, or our own."""

    name = "toys"
    restock_interval_ms = 10_000
    items_table = Table("toys_db.csv", ("name", "price", "stock"))
    defaults_of = {  # noqa: RUF012 (never changed)
        "": StoreDefaults(cache_mode="frontend", cache_items=5),
        "003": StoreDefaults("leader", "frontend", 5, "003"),
        "004": StoreDefaults("leader", "frontend", 1024, "004"),
    }


edition = Toys
