"""The stock bazaar: the edition of the course design 002 (docs/teaching/presets.md).
Customers buy and sell.

`items_002.csv` and `config_002` are derived from that design's programs, because its document has
no data.
"""

from typing import Final

from emporium.contracts.csv_table import Table
from emporium.contracts.edition import StoreDefaults
from emporium.core.contracts.messages.catalog_requests import BUY, SELL
from emporium.editions.market import Market

DESIGNS: Final = ("002",)


class Stocks(Market):
    """The stock bazaar, with the data of a course design or the default data."""

    name = "stocks"
    sides = (BUY, SELL)
    orders_table = Table("orders.csv", ("order_no", "name", "quantity", "price", "type"))
    defaults_of = {  # noqa: RUF012 (never changed)
        "": StoreDefaults(cache_mode="frontend", cache_items=5),
        "002": StoreDefaults("leader", "frontend", 1024, "002"),
    }


edition = Stocks
