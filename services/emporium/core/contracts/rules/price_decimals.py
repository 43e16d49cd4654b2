"""The number of decimal places of a store's currency. Stored prices are in its minor unit."""

from collections.abc import Mapping
from typing import Any, Final

from emporium.core.contracts.rules.limits import PRICE_LIMIT

DEFAULT_DECIMALS: Final = 2
MAX_DECIMALS: Final = 3
_KEY: Final = "price_decimals"


def price_rule(decimals: int) -> str:
    """Describe the valid prices for this number of decimal places, as part of an error message."""
    places = ("no", "at most one", "at most two", "at most three")[decimals]
    return (
        f"must be an amount from 0 to {PRICE_LIMIT // 10**decimals} with {places} decimal"
        f" place{'s' * (decimals != 1)}, such as 10{f' or {10.5:.{decimals}f}' if decimals else ''}"
    )


def decimals_in(document: Mapping[str, Any]) -> int:
    """Read the number of decimal places from store.json, a backup's header or the response of
    `/v1/cluster`. A document without the field has the default. Raises ValueError."""
    decimals = document.get(_KEY, DEFAULT_DECIMALS)
    if type(decimals) is not int or not 0 <= decimals <= MAX_DECIMALS:
        raise ValueError(f"{_KEY} must be an integer from 0 to {MAX_DECIMALS}")
    return decimals


def decimals_record(decimals: int) -> dict[str, Any]:
    """The field to add to a document, so that `decimals_in` reads `decimals` from it. The default
    is omitted, so that such a store's documents stay the same as in earlier releases."""
    return {} if decimals == DEFAULT_DECIMALS else {_KEY: decimals}
