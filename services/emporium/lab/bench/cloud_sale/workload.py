"""The parameters of the sale benchmark: items, quantities, rates and durations."""

from dataclasses import dataclass
from typing import Final

HALL, TICKET = "hall", "ticket"
CAPACITY: Final = 100_000_000  # never sold out
QUANTITY, CUSTOMER_LIMIT, HOLD_SECONDS = 2, 4, 600
EARLIER_ITEMS: Final = 100
RATE, CLIENTS = 100, 256


@dataclass(frozen=True, slots=True)
class Options:
    """The size and duration of the benchmark. `earlier_store` is a directory in which the generated
    store, with its `orders` past orders, is kept for reuse. The PostgreSQL baseline splits the
    stock of the hall and of the ticket over `stock_rows` rows each."""

    orders: int = 1_000_000
    runs: int = 3
    steady_seconds: int = 120
    peak_seconds: int = 120
    warm_up_seconds: int = 3
    stock_rows: int = 64
    earlier_store: str = ""

    @property
    def volume_gib(self) -> int:
        """The size of a volume, with room for PostgreSQL's WAL."""
        return 8 + self.orders // 1_000_000


FULL: Final = Options()
QUICK: Final = Options(orders=10_000, runs=1, steady_seconds=3, peak_seconds=3, warm_up_seconds=1)
