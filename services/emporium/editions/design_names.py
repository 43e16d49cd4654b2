"""The names of the course designs (docs/teaching/presets.md).

A name and its number select the same preset, with two exceptions: `bookstore` has the stock that
its design's tests assume, and `raft-toy-store` confirms an order only once a majority of the order
replicas has it, as its design's Raft order service does.
"""

from typing import Final

NUMBERS: Final = {
    "bookstore": "001",
    "replicated-bookstore": "000",
    "stock-bazaar": "002",
    "toy-store": "004",
    "raft-toy-store": "003",
}
PRESETS: Final = (*NUMBERS, *sorted(NUMBERS.values()))
"""The values of `--like`."""


def number_of(design: str) -> str:
    """The number of a named design. Any other string is returned unchanged."""
    return NUMBERS.get(design, design)
