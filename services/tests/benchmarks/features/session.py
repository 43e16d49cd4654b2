"""What the rows of one size share: the store, a bare SQLite table of its orders, and timers."""

import sqlite3
import statistics
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final, NamedTuple

from emporium.local.errors import LocalError
from tests.benchmarks.features.sale import Purchase, Sale
from tests.benchmarks.features.store import Store

_MAX_RUNS, _ENOUGH_S = 7, 1.5
_TIME: Final = "2027-01-01T12:00:00.000Z"
COLUMNS: Final = ("number", *Purchase._fields, "quantity", "price", "placed_at")


class Result(NamedTuple):
    """The times of a feature and of its baseline in seconds, and further figures as text."""

    seconds: float
    baseline_s: float
    note: str = ""


class Row(NamedTuple):
    """A feature. `target` is the highest acceptable ratio of its time to the baseline's."""

    name: str
    baseline: str
    target: float | None
    measure: Callable[[Session], Result]


@dataclass
class Session:
    """A running store that holds the orders of `sale`."""

    store: Store
    sale: Sale
    _times: dict[str, float] = field(default_factory=dict)

    @cached_property
    def database(self) -> sqlite3.Connection:
        """The same orders in a table without an index."""
        database = sqlite3.connect(self.store.data.with_name("baseline.db"))
        rows = ((n, *each, 1, 1_000, _TIME) for n, each in enumerate(self.sale.purchases(), 1))
        with database:
            database.execute(f"CREATE TABLE orders ({', '.join(COLUMNS)})")
            database.executemany("INSERT INTO orders VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)", rows)
        return database

    def shared(self, name: str, work: Callable[[], object]) -> float:
        """The `typical` time of work that several rows need. It is measured only once."""
        if name not in self._times:
            self._times[name] = typical(work)
        return self._times[name]

    def close(self) -> None:
        """Stop the store, and close the table."""
        self.store.stop()
        if "database" in vars(self):
            self.database.close()


def once(work: Callable[[], object]) -> float:
    """The duration of one run in seconds."""
    began = time.perf_counter()
    work()
    return time.perf_counter() - began


def typical(work: Callable[[], object]) -> float:
    """The median duration of several runs. Long work runs only once."""
    times = [once(work)]
    while len(times) < _MAX_RUNS and sum(times) < _ENOUGH_S:
        times.append(once(work))
    return statistics.median(times)


def expect(found: int, wanted: int) -> None:
    """Raise LocalError if a feature has returned too little, which would make it look fast."""
    if found < wanted:
        raise LocalError(f"found {found:,} instead of {wanted:,}")
