"""Writes an item file to a running store in atomic batches.

The writes are derived from the store's current items, so an interrupted import needs no saved
state: the next run finds only the remaining differences.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from http import HTTPStatus
from itertools import chain, takewhile
from typing import Any, Final

from emporium.admin._importing.earlier_sales import deducted, forecast, sales_of
from emporium.admin._importing.edited_cells import Version, version_of
from emporium.admin._importing.import_plan import ImportPlan, ItemWrite, plan_import
from emporium.admin._importing.write_order import Step, steps_of
from emporium.client._paths import path_to
from emporium.client.catalog import item_from
from emporium.client.http_client import Client, ReadItem, RejectedError, StoreError
from emporium.editions.item_files.drafts import ItemFile

MAX_BATCH_ITEMS: Final = 500
"""Limits how long purchases wait, because a replica applies a batch without interruption."""
MAX_BATCH_BYTES: Final = 64_000
MAX_CONFLICTS: Final = 10
_CONFLICTS: Final = ("item_exists", "out_of_stock", "item_changed")
_AUDIT_S: Final = 5.0


class ItemImport:
    """One import of an item file. `written` lists the acknowledged writes, even after an error.
    `on_compared` is a progress callback, which is called while the items that were edited in an
    exported file are read from the store."""

    def __init__(
        self,
        client: Client,
        file: ItemFile,
        *,
        set_stock: bool = False,
        deduct: bool = False,
        skip_invalid: bool = False,
    ) -> None:
        self._client = client
        self._plan = partial(
            plan_import,
            file,
            set_stock=set_stock,
            deduct=deduct,
            versions=self._versions,
            skip_invalid=skip_invalid,
        )
        self._batch_items = MAX_BATCH_ITEMS
        self.on_compared: Callable[[int, int], None] = lambda _done, _total: None
        self.written: list[ItemWrite] = []

    def plan(self) -> ImportPlan:
        """Compare the file with the store. Raises StoreError and LocalError."""
        supplied = cache(self._supplied)

        def supply(item: ReadItem) -> int | None:
            units = supplied().get(item.item)
            return None if units is None else units + deducted(item)

        def has_sales(item: ReadItem) -> bool:
            units = supply(item)
            return units is None or item.stock + item.held < units

        shortfall = partial(forecast, self._client)
        plan = self._plan(self._stored(), has_sales=has_sales, shortfall=shortfall, supply=supply)
        steps_of(plan.writes, plan.rooms)  # validates the batches, so that a dry run fails too
        return plan

    def _stored(self) -> dict[str, ReadItem]:
        return {each.item: each for each in self._client.items()}

    def _supplied(self) -> dict[str, int]:
        """The total units that each item has received. Incomplete if an audit request fails."""
        units: dict[str, int] = {}
        with suppress(StoreError):
            for each in self._audited():
                units[each["item"]] = each["first"] + each["restocked"] + each.get("sold", 0)
        return units

    def _audited(self) -> Iterator[dict[str, Any]]:
        after = None
        while True:
            page = self._client.get(path_to("/v1/audit", limit=1000, after=after), _AUDIT_S)
            yield from page.get("items", ())
            if not (after := page.get("next")):
                return

    def _versions(self, names: list[str]) -> dict[str, Version]:
        found = {}
        for entry in takewhile(lambda each: each.get("revision"), sales_of(self._client, names)):
            item = item_from(entry["item"])
            found[item.item] = version_of(
                item, entry["sold"] + item.held, entry["revision"], entry.get("occupied", 0)
            )
            self.on_compared(len(found), len(names))
        # Below feature level 6, the store reports no revisions, so read these items from its audit.
        if missing := {*names} - found.keys():
            stored = self._stored()
            for each in filter(lambda each: each["item"] in missing, self._audited()):
                item = replace(stored[each["item"]], stock=each["stock"], held=each.get("held", 0))
                found[item.item] = version_of(item, each["bought"])
        if len(found) < len(names):
            raise StoreError("cannot compare the edited items: the store's audit is unavailable")
        return found

    def _replanned(self, pending: Iterable[ItemWrite]) -> ImportPlan:
        """Plan the `pending` writes again after a conflict with another client.

        A fresh comparison is used only for items that were created in the meantime, and for rows of
        an export, which record their original values. For other rows, it would silently undo the
        sales and edits since the first comparison, so they keep their planned writes.
        """
        stored, writes = self._stored(), []
        plan = self._plan(stored)
        fresh = {each.item: each for each in plan.writes}
        for write in pending:
            now = stored.get(write.item)
            if (now and not write.before) or write.item in plan.revisions:
                writes += [fresh[write.item]] if write.item in fresh else []
            elif now and now.stock + write.request().get("restock", 0) < 0:
                writes.append(ItemWrite(write.item, write.values | {"stock": 0}, now))
            else:
                writes.append(write)
        return replace(plan, writes=writes)

    def apply(self, plan: ImportPlan, progress: Callable[[int, int], None]) -> None:
        """Write the plan, reporting the items done and their total. Raises StoreError and
        LocalError."""
        pending, conflicts = steps_of(plan.writes, plan.rooms), 0
        while pending:
            steps = _first_batch(pending, self._batch_items)
            batch = list(chain(*steps))
            try:
                self._send(batch, plan.revisions)
            except RejectedError as error:
                if error.status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE and len(steps) > 1:
                    self._batch_items = len(batch) // 2
                elif error.reason in _CONFLICTS and conflicts < MAX_CONFLICTS:
                    conflicts += 1  # another client wrote an item or bought the last units
                    plan = self._replanned(chain(*pending))
                    pending = steps_of(plan.writes, plan.rooms)
                else:
                    raise
                continue
            self.written += batch
            pending, conflicts = pending[len(steps) :], 0
            progress(len(self.written), len(self.written) + sum(map(len, pending)))

    def _send(self, batch: Sequence[ItemWrite], revisions: Mapping[str, str]) -> None:
        requests = [each.request() for each in batch]
        for request in requests:
            if revision := revisions.get(request["item"]):
                request["if_revision"] = revision
        send = self._client.change_items if batch[0].before else self._client.create_items
        corrections = _corrections(batch, send(requests))
        if unguarded := [each for each in corrections if not revisions.get(each["item"])]:
            self._client.change_items(unguarded)


def _corrections(
    batch: Sequence[ItemWrite], results: Sequence[ReadItem]
) -> Iterator[dict[str, Any]]:
    """Yield follow-up requests that remove any stock above the file's count. An import sends the
    number of units to add instead of the new stock, so two concurrent imports can add the same
    units twice."""
    for write, result in zip(batch, results, strict=True):
        if write.before and "stock" in write.values:
            stock = max(0, write.values["stock"] + write.before.held - result.held)
            if result.stock > stock:
                yield ItemWrite(write.item, {"stock": stock}, result).request()


def _first_batch(steps: Sequence[Step], max_items: int) -> Sequence[Step]:
    """Select the steps (groups of writes that must be atomic) for the next request: always the
    first, and as many more as fit. A request either creates or updates items, never both."""
    size = count = 0
    for index, step in enumerate(steps):
        count += len(step)
        for each in step:
            size += len(json.dumps(each.request())) + len(", ")
            # The ledger event and the response include the title and topic even if they are
            # unchanged.
            if each.before:
                size += len((each.before.title + each.before.topic).encode())
        is_other_kind = bool(step[0].before) != bool(steps[0][0].before)
        if index and (size > MAX_BATCH_BYTES or count > max_items or is_other_kind):
            return steps[:index]
    return steps
