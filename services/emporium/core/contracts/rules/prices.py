"""Prices as decimal text, for tables and exported files."""


def format_price(cents: int, decimals: int = 2) -> str:
    """A price in minor units as an amount with that many decimal places, such as `10.00`."""
    digits = str(cents).zfill(decimals + 1)
    return f"{digits[:-decimals]}.{digits[-decimals:]}" if decimals else digits
