"""Saves the orders that a disk has but the recovered ledger lacks, for reconciling."""

import itertools
import os
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from emporium.admin.inspect.histories import first_difference
from emporium.admin.inspect.order_history import OrderHistory
from emporium.admin.inspect.replay import reading
from emporium.admin.inspect.tables import write_orders
from emporium.admin.recovery.catalog_catch_up import records
from emporium.admin.recovery.recovered_state import contains
from emporium.admin.recovery.survivors import LedgerCopy
from emporium.core.contracts.messages.events import OrderChange
from emporium.core.ledger.records import change_of
from emporium.core.ledger.sales import Ledger
from emporium.core.ops.files import sync_folder
from emporium.core.storage.row_table import Progress
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder


@dataclass(frozen=True)
class Unmerged:
    """The orders that were placed, confirmed or cancelled in one disk's ledger (`copy`) after it
    diverged from the recovered ledger."""

    copy: LedgerCopy
    numbers: frozenset[int]
    path: Path
    decimals: int

    def save(self, progress: Progress) -> str:
        """Durably write these orders to the CSV file `path`, and return a status message. Raises
        LocalError."""
        with reading(self.copy.name):
            history = OrderHistory(self.copy.ledger, progress)
            write_orders(self.path, history, self.numbers, self.decimals)
        try:
            for directory in self.path.parents[:3]:
                sync_folder(directory)
        except OSError as error:
            raise LocalError(f"{self.path}: {error.strerror}") from None
        return f"{self.copy.name}: orders to reconcile saved in {self.path}"


def find_unmerged(
    folder: StoreFolder, ledger: Ledger, copies: Iterable[LedgerCopy], decimals: int
) -> tuple[Unmerged, ...]:
    """Find the orders in `copies` that the recovered `ledger` lacks. Returns one `Unmerged` for
    each diverging history, based on that history's longest copy."""
    directories = (folder.output / f"unmerged-{number}" for number in itertools.count(1))
    directory = next(path for path in directories if not os.path.lexists(path))
    known, found = [ledger], list[Unmerged]()
    for copy in sorted(copies, key=lambda each: -each.ledger.length):
        if any(contains(each, copy.ledger) for each in known):
            continue
        known.append(copy.ledger)
        shared = (first_difference(ledger, copy.ledger) or ledger.length + 1) - 1
        changes = map(change_of, records(copy.ledger, shared, copy.ledger.length))
        if numbers := frozenset(each.number for each in changes if isinstance(each, OrderChange)):
            path = directory / f"history-{len(found) + 1}.csv"
            found.append(Unmerged(copy, numbers, path, decimals))
    return tuple(found)
