"""The options of the item reader."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from typing import Final, Literal

from emporium.contracts.activity import InitialItem

MAX_ITEMS: Final = 100_000


@dataclass(frozen=True, slots=True)
class ReadOptions:
    """The user's options for reading a file."""

    topic: str = "items"  # the default topic
    columns: Mapping[str, str] = field(default_factory=dict)  # field -> column name
    stock: int | None = None  # replaces the stock of every item
    decimal_mark: str = ""  # "." or ","; empty: inferred from the file's other numbers
    encoding: str = ""  # the value of `--encoding`; empty where that option does not exist
    is_import: bool = False  # an import into a running store, which needs no price column
    skip_invalid: bool = False  # load the valid rows of a file that has invalid ones
    # Apply the file's discounts even if they are valid only on certain dates, and even if the user
    # has chosen the price column in `columns`.
    apply_discounts: bool = False
    ignored_columns: tuple[str, ...] = ()
    price_decimals: int = 2  # the decimal places of the store's prices
    currency: str = ""  # the sign or code of the store's currency; empty if it has set none
    sheet: str = ""  # the workbook sheet to read; empty: the first sheet with a header
    round_prices: bool = False  # round prices to `price_decimals` instead of rejecting them
    stock_use: Literal["", "set", "add"] = ""  # what an import does with existing items' stock
    time_zone: str = ""  # an IANA name or an offset, for times that have no offset
    # Reads the store's items. It is called only if the meaning of a column or a name may depend on
    # them.
    stored_items: Callable[[], Collection[InitialItem]] = tuple
