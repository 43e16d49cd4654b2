"""Writes an item file to a running store in atomic batches.

The writes are derived from the store's current items, so an interrupted import needs no saved
state: the next run finds only the remaining differences.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cache, partial
from http import HTTPStatus
from typing import Any, Final

from emporium.admin._importing.earlier_sales import added_shortfall, deducted
from emporium.admin._importing.import_plan import ImportPlan, ItemWrite, plan_import
from emporium.client.http_client import Client, ReadItem, RejectedError, StoreError
from emporium.editions.item_files.drafts import ItemFile

MAX_BATCH_ITEMS: Final = 500
"""A replica applies a batch in one step, during which orders wait."""
MAX_BATCH_BYTES: Final = 64_000
MAX_CONFLICTS: Final = 10
_CONFLICTS: Final = ("item_exists", "out_of_stock")
_AUDIT_S: Final = 5.0


class ItemImport:
    """One import. `written` lists the acknowledged writes, also after an error."""

    def __init__(
        self, client: Client, file: ItemFile, *, set_stock: bool = False, deduct: bool = False
    ) -> None:
        self._client = client
        self._plan = partial(plan_import, file, set_stock=set_stock, deduct=deduct)
        self._batch_items = MAX_BATCH_ITEMS
        self.written: list[ItemWrite] = []

    def plan(self) -> ImportPlan:
        """Compare the file with the store. Raises StoreError and LocalError."""
        supplied = cache(self._supplied)

        def has_sales(item: ReadItem) -> bool:
            units = supplied().get(item.item)
            return units is None or item.stock + item.held < units + deducted(item)

        shortfall = partial(added_shortfall, self._client)
        return self._plan(self._stored(), has_sales=has_sales, shortfall=shortfall)

    def _stored(self) -> dict[str, ReadItem]:
        return {each.item: each for each in self._client.items()}

    def _supplied(self) -> dict[str, int]:
        """Each item's first stock plus its restocks, as far as the store's audit responds."""
        units: dict[str, int] = {}
        query = "limit=1000"
        with suppress(StoreError):
            while query:
                page = self._client.get(f"/v1/audit?{query}", _AUDIT_S)
                for each in page.get("items", ()):
                    units[each["item"]] = each["first"] + each["restocked"]
                query = f"limit=1000&after={page['next']}" if page.get("next") else ""
        return units

    def _replanned(self, pending: Sequence[ItemWrite]) -> list[ItemWrite]:
        """The pending writes after a conflict. A new comparison alone would also undo the sales
        and edits since the first one, without a warning."""
        stored, writes = self._stored(), []
        fresh = {each.item: each for each in self._plan(stored).writes}
        for write in pending:
            now = stored.get(write.item)
            if now and not write.before:
                writes += [fresh[write.item]] if write.item in fresh else []
            elif now and now.stock + write.request().get("restock", 0) < 0:
                writes.append(ItemWrite(write.item, write.values | {"stock": 0}, now))
            else:
                writes.append(write)
        return _in_valid_order(writes)

    def apply(self, plan: ImportPlan, progress: Callable[[int, int], None]) -> None:
        """Write the plan, reporting the items done and their total. Raises as `plan`."""
        pending, conflicts = _in_valid_order(plan.writes), 0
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
                    pending = self._replanned(pending)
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


def _in_valid_order(writes: Sequence[ItemWrite]) -> list[ItemWrite]:
    """An order in which the store accepts the writes wherever a batch ends. An item gets `uses`
    only after the items that it names exist and use nothing, and after its own users have left.
    Otherwise, updates come first."""

    def rank(write: ItemWrite) -> tuple[bool, bool, bool]:
        if not write.values.get("uses"):
            return False, write.before is None, False
        return True, write.before is None, not getattr(write.before, "uses", None)

    return sorted(writes, key=rank)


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
