"""Adds the quantities of a file to the stock, exactly once.

Each item is written under an idempotency key that derives from its id and the delivery's name, and
the ledger keeps that key forever. A repeated run therefore adds only the missing items, on any
machine. Items are not batched, because correcting one row would change the whole batch, and the
store could no longer recognize it as a retry.
"""

from __future__ import annotations

import hashlib
import json
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from http import HTTPStatus
from pathlib import Path

from emporium.admin._importing.counts import UnknownIds, reject
from emporium.admin._importing.earlier_sales import is_room
from emporium.admin._importing.import_plan import ImportPlan, ItemWrite
from emporium.client.http_client import Client, ReadItem, RejectedError
from emporium.contracts._messages.catalog_requests import MOST_STOCK
from emporium.contracts._rules.limits import QUANTITY_LIMIT
from emporium.editions.item_files.drafts import ItemFile
from emporium.local.errors import LocalError


class Delivery:
    """Imports a delivery, with the same interface as `ItemImport`. Without a `name`, the delivery
    is identified by the file's name. The content cannot identify it, because staff may correct any
    row and import the file again."""

    def __init__(
        self, client: Client, file: ItemFile, name: str = "", *, skip_invalid: bool = False
    ) -> None:
        self._client, self._file, self._skip_invalid = client, file, skip_invalid
        self._units: Counter[str] = Counter()
        for each in file.items:
            self._units[each.item] += each.stock
        self.name, self._is_named = name or Path(file.name).stem, bool(name)
        self.written: list[ItemWrite] = []

    def plan(self) -> ImportPlan:
        """Compare the file with the store. Raises StoreError and LocalError."""
        file, stored = self._file, self._stored()
        if not any("stock" in source.given for source in file.sources):
            raise LocalError(f"{file.name} has no quantities", "pass --column stock=NAME")
        unknown, causes, writes = UnknownIds([*self._units], stored), {}, {}
        plan = ImportPlan(not_in_file=len(stored.keys() - self._units))
        for item, source in zip(file.items, file.sources, strict=True):
            name, line = item.item, source.line
            before, units = stored.get(name), self._units[name]
            if before is None:
                advice = "create a new item first, with `emporium add-item --stock 0`"
                causes[line] = unknown.cause(name, item.title, advice)
            elif is_room(before):
                causes[line] = f"{name} has a capacity; see `emporium edit-item --capacity`"
            elif units > (room := min(QUANTITY_LIMIT, MOST_STOCK - before.stock - before.held)):
                causes[line] = f"{name} can get at most {room:,} units, not {units:,}"
            elif "stock" not in source.given:
                plan.warnings["the row has no quantity"].append(line)
            elif name in writes:
                plan.warnings["the item has several rows, which are all added"].append(line)
            elif units:
                writes[name] = ItemWrite(name, {"stock": before.stock + units}, before)
        reject(file, causes, skip_invalid=self._skip_invalid)
        plan.writes = [*writes.values()]
        return plan

    def _stored(self) -> dict[str, ReadItem]:
        return {each.item: each for each in self._client.items()}

    def apply(self, plan: ImportPlan, progress: Callable[[int, int], None]) -> None:
        """Restock the items that no earlier run has added. Raises StoreError, and LocalError if it
        is unclear whether the file repeats an earlier delivery or describes a new delivery, for
        example because the same name was used before."""
        if plan.writes and self._is_copy(plan) and not self._is_named:
            raise LocalError(
                "a delivery with another name had the same items and quantities; nothing was added",
                "to complete that delivery, repeat its command; if the same goods have arrived"
                " again, pass a new --delivery NAME",
            )
        repeated, conflicts = [], []
        for write in plan.writes:
            try:
                if self._add(write):
                    progress(len(self.written), len(plan.writes))
                else:
                    repeated.append(write.item)
            except RejectedError as error:
                if error.status != HTTPStatus.UNPROCESSABLE_ENTITY:
                    raise
                conflicts.append(write.item)
        if conflicts or (repeated and not (self._is_named and self.written)):
            lines = [f"delivery {self.name!r} has already added these items, so they are unchanged"]
            for kind, items in (("the same", repeated), ("another", conflicts)):
                if items:
                    lines.append(f"with {kind} quantity: {', '.join(items)}")
            raise LocalError(
                "\n  ".join(lines),
                "if they have arrived again, import only their rows with a new --delivery NAME; to"
                " correct a quantity, pass the difference to `emporium restock`",
            )

    def _is_copy(self, plan: ImportPlan) -> bool:
        """Whether the same quantities were first delivered under another name.

        This sends two restocks of 0 units. The first idempotency key is derived from the delivery's
        name and its rows, and the second from the rows alone. A repeated key returns its original
        commit index, so the second index is lower only if another delivery has used that key
        before.
        """
        rows = sorted((each.item, self._units[each.item]) for each in plan.writes)
        nothing = [{"item": rows[0][0], "restock": 0}]
        own, first = (
            self._client.change_items(nothing, f"delivery-{_digest(each)}")[0].commit_index
            for each in ([self.name, rows], [rows])
        )
        return first < own

    def _add(self, write: ItemWrite) -> bool:
        """Restock one item. Returns False if an earlier run has added the item."""
        key = f"delivery-{_digest([self.name, write.item])}"
        [result] = self._client.change_items([write.request()], key)
        # The write is new if its commit index lies between the index at planning time and the
        # current index. A repeated write returns its original index, which normally is at most the
        # index at planning time. A restore starts a new log, so the original index may then exceed
        # the current index instead.
        index, planned = result.commit_index, write.before.commit_index if write.before else 0
        if is_new := planned < index <= self._client.lookup(write.item).commit_index:
            before = replace(result, stock=result.stock - self._units[write.item])
            self.written.append(ItemWrite(write.item, {"stock": result.stock}, before))
        return is_new


def _digest(value: object) -> str:
    return hashlib.sha256(json.dumps(value).encode()).hexdigest()[:32]
