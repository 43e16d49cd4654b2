"""The options of the item reader."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal


@dataclass(frozen=True, slots=True)
class ReadOptions:
    """What the user says about a file."""

    topic: str = "items"  # of items that have none
    columns: Mapping[str, str] = field(default_factory=dict)  # field -> column name
    stock: int | None = None  # replaces the stock of every item
    decimal_mark: str = ""  # "." or ","; empty: as the file's other numbers show
    encoding: str = ""  # empty: detected
    is_import: bool = False  # into a running store, whose items need no price column
    skip_invalid: bool = False  # load the valid rows of a file that has invalid ones
    apply_discounts: bool = False  # also those with dates, and beside a chosen price column
    ignored_columns: tuple[str, ...] = ()
    price_decimals: int = 2  # of the store
    strict: bool = False  # an unused column or sheet is an error
    sheet: str = ""  # of a workbook; empty: the first with a header
    round_prices: bool = False  # to the store's decimal places
    capacities: bool = False  # the store has them; otherwise, a column `Capacity` is the stock
    stock_use: Literal["", "set", "add"] = ""  # what an import does with existing items' stock
