"""Converts between integer cents and the decimal strings in files and responses."""

import re

from emporium.core.contracts.rules.prices import format_price

LARGEST_CENTS = 100_000_000  # a million of the currency's unit
_AMOUNT = re.compile(r"([0-9]{1,7})(?:\.([0-9]{1,2}))?")


def cents_as_text(cents: int, decimals: int = 2) -> str:
    """Format an amount as the bookstore does: 1000 cents as "10", and 1050 as "10.50"."""
    return format_price(cents, decimals).removesuffix("." + "0" * decimals)


def text_as_cents(text: str) -> int:
    """Parse an amount such as "10", "10.5" or "10.50" into cents. Raises ValueError if it is
    malformed or exceeds LARGEST_CENTS."""
    match = _AMOUNT.fullmatch(text)
    if match is None:
        raise ValueError(f"{text[:20]!r} is not an amount such as 10 or 10.50")
    cents = int(match.group(1)) * 100 + int((match.group(2) or "").ljust(2, "0"))
    if cents > LARGEST_CENTS:
        raise ValueError(f"{text} exceeds the maximum amount of {cents_as_text(LARGEST_CENTS)}")
    return cents
