"""The kinds of operation, and an order as the client returns it."""

from __future__ import annotations

from dataclasses import dataclass

READ, BUY, SELL, RESTOCK = "read", "buy", "sell", "restock"


@dataclass(frozen=True, slots=True)
class Order:
    """One line of the final order list."""

    number: int
    request_id: str
    item: str
    quantity: int
    side: str
