"""The number of decimal places of a store's currency. Stored prices are in its minor unit."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from emporium.contracts._rules.limits import PRICE_LIMIT

DEFAULT_DECIMALS: Final = 2
MAX_DECIMALS: Final = 3
_KEY: Final = "price_decimals"


def price_rule(decimals: int) -> str:
    """What an amount must be, for error messages."""
    places = ("no", "at most one", "at most two", "at most three")[decimals]
    return (
        f"must be an amount from 0 to {PRICE_LIMIT // 10**decimals} with {places} decimal"
        f" place{'s' * (decimals != 1)}, such as 10{f' or {10.5:.{decimals}f}' if decimals else ''}"
    )


def decimals_in(document: Mapping[str, Any]) -> int:
    """The value in store.json, a backup's header or `/v1/cluster`. Raises ValueError."""
    decimals = document.get(_KEY, DEFAULT_DECIMALS)
    if type(decimals) is not int or not 0 <= decimals <= MAX_DECIMALS:
        raise ValueError(f"{_KEY} must be an integer from 0 to {MAX_DECIMALS}")
    return decimals


def decimals_record(decimals: int) -> dict[str, Any]:
    """The inverse of `decimals_in`. It omits the default, so released formats do not change."""
    return {} if decimals == DEFAULT_DECIMALS else {_KEY: decimals}
