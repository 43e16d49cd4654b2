"""The toy store: the edition of the course designs 003 and 004 (docs/teaching/presets.md).
Customers can only buy.

`items_NNN.csv` and `config_NNN` are derived from the designs' programs, because their documents
have no data.
"""

from typing import Final

from emporium.contracts.csv_table import Table
from emporium.contracts.edition import StoreDefaults
from emporium.editions.market import Market

DESIGNS: Final = ("003", "004")


class Toys(Market):
    """The toy store, with the data of a course design or the default data."""

    name = "toys"
    restock_interval_ms = 10_000
    items_table = Table("toys_db.csv", ("name", "price", "stock"))
    defaults_of = {  # noqa: RUF012 (never changed)
        "": StoreDefaults(cache_mode="frontend", cache_items=5),
        "003": StoreDefaults("leader", "frontend", 5, "003"),
        # Its Raft variant keeps the election of the highest ID, and commits on a majority.
        "raft-toy-store": StoreDefaults("leader", "frontend", 5, "003", "recorded"),
        "004": StoreDefaults("leader", "frontend", 1024, "004"),
    }


edition = Toys
