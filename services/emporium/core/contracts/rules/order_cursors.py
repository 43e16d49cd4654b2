"""The `next` of a list of orders: an order number, and the ledger position of the list's instant.

Clients know `next` as an integer, so both share one that JSON parsers keep exact. Order 3 at
position 12 is 2_000_001_200_000_003. Any integer outside that range is a plain order number.
"""

from typing import Final

_FIRST: Final = 2 * 10**15
_NUMBERS: Final = 10**8
_POSITIONS: Final = 7 * 10**7


def pack(position: int, number: int) -> int:
    """The cursor after an order. It is the plain number if the position is 0 or does not fit."""
    return _FIRST + position * _NUMBERS + number if 0 < position < _POSITIONS else number


def unpack(cursor: int) -> tuple[int, int]:
    """The position, which is 0 for a plain order number, and the order number."""
    position, number = divmod(cursor - _FIRST, _NUMBERS)
    return (position, number) if 0 < number <= position < _POSITIONS else (0, cursor)
