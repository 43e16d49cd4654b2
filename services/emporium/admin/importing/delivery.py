"""Adds the quantities of a file to the stock, exactly once.

Each item is written under an idempotency key that derives from its id and the delivery's name, and
the ledger keeps that key forever. A repeated run therefore adds only the missing items, on any
machine. Items are not batched, because correcting one row would change the whole batch, and the
store could no longer recognize it as a retry. They are sent concurrently instead.
"""

import shlex
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from math import inf
from pathlib import Path
from typing import Final

from emporium.admin.importing.counts import NO_ID_COLUMN, UnknownIds, reject
from emporium.admin.importing.retyped_names import adopt_stored_ids
from emporium.admin.importing.store_items import StoreItems, has_capacity, judged
from emporium.admin.importing.write_keys import MAX_WRITES, key_of, mark, position_of
from emporium.admin.importing.writes import ImportPlan, ItemWrite
from emporium.admin.items.in_flight import in_flight
from emporium.client.catalog import stock_of
from emporium.client.http_client import Client, ReadItem, RejectedError
from emporium.core.contracts.messages.catalog_requests import MOST_STOCK
from emporium.core.contracts.rules.limits import QUANTITY_LIMIT
from emporium.editions.item_files.drafts import ItemFile
from emporium.local.errors import LocalError

_key: Final = partial(key_of, "delivery")


class Delivery:
    """Imports a delivery, with the same interface as `ItemImport`. Without a `name`, the delivery
    is identified by the file's name. The content cannot identify it, because staff may correct any
    row and import the file again."""

    def __init__(
        self, client: Client, file: ItemFile, name: str = "", *, skip_invalid: bool = False
    ) -> None:
        self._client, self._file, self._skip_invalid = client, file, skip_invalid
        self._units: Counter[str] = Counter()
        self.name, self._is_named = name or Path(file.name).stem, bool(name)
        self.written: list[ItemWrite] = []
        self.repeated: list[str] = []  # the items that an earlier run has added
        self.on_compared: Callable[[int, int], None] = lambda _done, _total: None
        self._conflicts: list[str] = []  # the items that it has added with another quantity
        self._markers: list[str] = []
        self._is_resumed = False

    def plan(self) -> ImportPlan:
        """Compare the file with the store and with earlier deliveries. Raises StoreError, and
        LocalError if it is unclear whether the file repeats an earlier delivery."""
        file, items = self._file, StoreItems(self._client)
        stored = items.all()
        if not any("stock" in source.given for source in file.sources):
            raise LocalError(f"{file.name} has no quantities", "pass --column stock=NAME")
        doubts, self._units = adopt_stored_ids(file, stored, may_repeat=True), Counter()
        for each in file.items:
            self._units[each.item] += each.stock
        unknown, causes, writes = UnknownIds([*self._units], stored, doubts), {}, {}
        plan = ImportPlan(not_in_file=len(stored.keys() - self._units))
        for item, source in zip(file.items, file.sources, strict=True):
            name, line = item.item, source.line
            plan.lines[name] = line
            before, units = stored.get(name), self._units[name]
            if before is None:
                advice = f"if it is new, run `emporium add-item {name} --stock 0 --price N` first"
                advice = advice if "id" in file.columns else NO_ID_COLUMN
                causes[line] = unknown.cause(name, item.title, advice)
            elif has_capacity(before):
                causes[line] = f"{name} has a capacity; see `emporium restock {name} {units}`"
            elif units > (
                space := min(QUANTITY_LIMIT, MOST_STOCK - stock_of(before) - before.held)
            ):
                causes[line] = f"{name} can get at most {space:,} units, not {units:,}"
            elif "stock" not in source.given:
                plan.warnings["the row has no quantity"].append(line)
            elif name in writes:
                plan.warnings["the item has several rows, which are all added"].append(line)
            elif units:
                writes[name] = ItemWrite(name, {"stock": stock_of(before) + units}, before)
        reject(file, causes, skip_invalid=self._skip_invalid)
        plan.writes = self._pending([*writes.values()]) if writes else []
        plan.changes = [each.request() for each in plan.writes]
        plan.judge(judged(stored, plan.changes, items.versions, items.supply))
        return plan

    def _pending(self, writes: list[ItemWrite]) -> list[ItemWrite]:
        """Return the writes that no earlier run has applied, without changing anything."""
        rows = sorted((each.item, self._units[each.item]) for each in writes)
        self._markers = [_key(self.name, rows), _key(rows)]
        own, first = (position_of(self._client, key) for key in self._markers)
        self._reject_copy(own, first)
        self._is_resumed, pending = own < inf, []
        for done, is_pending in enumerate(in_flight(self._is_pending, writes, MAX_WRITES), 1):
            if is_pending:
                pending.append(writes[done - 1])
            self.on_compared(done, len(writes))
        self._reject_repetition(pending)
        return pending

    def _is_pending(self, write: ItemWrite) -> bool:
        if position_of(self._client, _key(self.name, write.item)) == inf:
            return True
        if self._send(write):  # only a retry, whose response tells whether the quantity is equal
            self.repeated.append(write.item)
        return False

    def apply(self, plan: ImportPlan, progress: Callable[[int, int], None]) -> None:
        """Restock the planned items. The checks of `plan` are repeated, because another run may
        have begun since. Raises StoreError and LocalError."""
        if plan.writes:
            item = min([*self.repeated, *(each.item for each in plan.writes)])
            self._reject_copy(*(mark(self._client, item, key) for key in self._markers))
        for done, _ in enumerate(in_flight(self._add, plan.writes, MAX_WRITES), 1):
            progress(done, len(plan.writes))
        positions = {each.item: at for at, each in enumerate(plan.writes)}
        self.written.sort(key=lambda each: positions[each.item])
        self._reject_repetition(self.written)

    def _reject_copy(self, own: float, first: float) -> None:
        """Stop if the same quantities were first delivered under another name.

        A delivery begins with two markers. The key of its `own` derives from its name and rows, and
        that of the `first` from the rows alone. So the latter is the earlier write only if another
        delivery has made it.
        """
        if first < own and not self._is_named:
            raise LocalError(
                "a delivery with another name had the same items and quantities; nothing was added",
                "to complete that delivery, repeat its command; if the same goods have arrived"
                " again, pass a new --delivery NAME",
            )

    def _reject_repetition(self, others: list[ItemWrite]) -> None:
        """Stop if an item is repeated, unless it has its earlier quantity and the user has named
        the delivery, or the `others` complete an interrupted run of the same rows."""
        is_same = self._is_named or (others and self._is_resumed)
        if self._conflicts or (self.repeated and not is_same):
            lines = [f"delivery {self.name!r} has already added these items"]
            for kind, items in (("the same", self.repeated), ("another", self._conflicts)):
                if items:
                    lines.append(f"with {kind} quantity: {', '.join(sorted(items))}")
            if self.written:
                advice = "the other items were added; check the stock of those above"
            else:
                advice = (
                    "nothing was added; for a new delivery, pass a new --delivery NAME; to complete"
                    f" that one, pass --delivery {shlex.quote(self.name)}, and correct a quantity"
                    " with `emporium restock` instead of its row"
                )
            raise LocalError("\n  ".join(lines), advice)

    def _send(self, write: ItemWrite) -> ReadItem | None:
        """Restock one item under its key. None if the key was used for another quantity."""
        try:
            [result] = self._client.change_items([write.request()], _key(self.name, write.item))
        except RejectedError as error:
            if error.status != HTTPStatus.UNPROCESSABLE_ENTITY:
                raise
            self._conflicts.append(write.item)
            return None
        return result

    def _add(self, write: ItemWrite) -> None:
        """Restock an item whose key was unused at planning time, and record the outcome."""
        if result := self._send(write):
            before = replace(result, stock=stock_of(result) - self._units[write.item])
            self.written.append(ItemWrite(write.item, {"stock": stock_of(result)}, before))
