"""Prices as decimal text, for tables and exported files."""

from __future__ import annotations


def format_price(cents: int) -> str:
    """A price with two decimal places, such as `10.00`."""
    return f"{cents // 100}.{cents % 100:02d}"
