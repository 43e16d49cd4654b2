"""A digest of the units bought, sold back and held of every item, updated in constant time.

It is the sum of the totals, each weighted by a hash of its item. The catalog and the order group
compute it independently, and must agree at every ledger row. Items without orders add nothing.
"""

import hashlib
import struct
from functools import lru_cache
from typing import Final

_MODULUS: Final = 2**127 - 1
_WEIGHTS: Final = struct.Struct(">3Q")


def add_totals(digest: int, item: str, bought: int, sold_back: int, held: int) -> int:
    """The digest after an item's totals have changed by these amounts."""
    if not (bought or sold_back or held):
        return digest
    return (digest + _weighted(item, bought, sold_back, held)) % _MODULUS


@lru_cache(4_096)  # most orders are for a few units of a few items
def _weighted(item: str, bought: int, sold_back: int, held: int) -> int:
    hashed = hashlib.blake2b(item.encode("utf-8", "surrogatepass")).digest()
    weights: tuple[int, ...] = _WEIGHTS.unpack_from(hashed)
    return weights[0] * bought + weights[1] * sold_back + weights[2] * held
