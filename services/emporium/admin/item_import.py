"""Writes an item file to a running store in atomic batches.

The writes are derived from the store's current items, so an interrupted import needs no saved
state: the next run finds only the remaining differences.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence
from http import HTTPStatus
from typing import Any, Final

from emporium.admin.import_plan import ImportPlan, ItemWrite, plan_import
from emporium.client.http_client import Client, ReadItem, RejectedError
from emporium.editions.item_files.drafts import ItemFile

MAX_BATCH_ITEMS: Final = 500
"""A replica applies a batch in one step, during which orders wait."""
MAX_BATCH_BYTES: Final = 64_000
MAX_CONFLICTS: Final = 10
_CONFLICTS: Final = ("item_exists", "out_of_stock")


class ItemImport:
    """One import. `written` lists the acknowledged writes, also after an error."""

    def __init__(self, client: Client, file: ItemFile, *, set_stock: bool = False) -> None:
        self._client, self._file, self._set_stock = client, file, set_stock
        self._batch_items = MAX_BATCH_ITEMS
        self.written: list[ItemWrite] = []

    def plan(self) -> ImportPlan:
        """Compare the file with the store. Raises StoreError and LocalError."""
        stored = {each.item: each for each in self._client.items()}
        return plan_import(self._file, stored, set_stock=self._set_stock)

    def apply(self, plan: ImportPlan, progress: Callable[[int, int], None]) -> None:
        """Write the plan, reporting the items done and their total. Raises as `plan`."""
        pending, conflicts = _updates_first(plan.writes), 0
        while pending:
            batch = _first_batch(pending[: self._batch_items])
            send = self._client.change_items if batch[0].before else self._client.create_items
            try:
                results = send(each.request() for each in batch)
                if corrections := list(_corrections(batch, results)):
                    self._client.change_items(corrections)
            except RejectedError as error:
                if error.status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE and len(batch) > 1:
                    self._batch_items = len(batch) // 2
                elif error.reason in _CONFLICTS and conflicts < MAX_CONFLICTS:
                    conflicts += 1  # another client created an item or bought the last units
                    done = {each.item for each in self.written}
                    pending = _updates_first(
                        [each for each in self.plan().writes if each.item not in done]
                    )
                else:
                    raise
                continue
            self.written += batch
            pending, conflicts = pending[len(batch) :], 0
            progress(len(self.written), len(self.written) + len(pending))


def _corrections(
    batch: Sequence[ItemWrite], results: Sequence[ReadItem]
) -> Iterator[dict[str, Any]]:
    """Remove stock above the file's count, as when two imports have added the same difference."""
    for write, result in zip(batch, results, strict=True):
        if write.before and "stock" in write.values:
            stock = max(0, write.values["stock"] + write.before.held - result.held)
            if result.stock > stock:
                yield ItemWrite(write.item, {"stock": stock}, result).request()


def _updates_first(writes: Sequence[ItemWrite]) -> list[ItemWrite]:
    return sorted(writes, key=lambda each: each.before is None)


def _first_batch(writes: Sequence[ItemWrite]) -> Sequence[ItemWrite]:
    """The leading writes of one kind that fit into a request."""
    size = 0
    for index, each in enumerate(writes):
        size += len(json.dumps(each.request())) + len(", ")
        if each.before:  # the event and the response repeat the unchanged texts
            size += len((each.before.title + each.before.topic).encode())
        if size > MAX_BATCH_BYTES or bool(each.before) != bool(writes[0].before):
            return writes[:index]
    return writes
