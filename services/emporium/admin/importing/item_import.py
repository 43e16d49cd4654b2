"""Writes an item file to a running store in atomic batches.

The writes are derived from the store's current items, so an interrupted import needs no saved
state: the next run finds only the remaining differences.
"""

import json
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from itertools import chain
from math import inf
from typing import Final

from emporium.admin.importing.import_plan import plan_import
from emporium.admin.importing.store_items import StoreItems, level_of
from emporium.admin.importing.write_keys import MAX_WRITES, mark, position_of
from emporium.admin.importing.write_order import Step, steps_of
from emporium.admin.importing.writes import ImportPlan, ItemWrite
from emporium.admin.items.in_flight import in_flight
from emporium.client.catalog import stock_of, with_removals
from emporium.client.http_client import Client, ReadItem, RejectedError
from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT
from emporium.core.contracts.rules.supply_rules import DEDUCT
from emporium.editions.item_files.drafts import ItemFile
from emporium.local.errors import LocalError

MAX_BATCH_ITEMS: Final = 500
"""Limits how long purchases wait, because a replica applies a batch without interruption."""
MAX_BATCH_BYTES: Final = 64_000
MAX_CONFLICTS: Final = 10
_CONFLICTS: Final = ("item_exists", "out_of_stock", "item_changed")


class ItemImport:
    """One import of an item file. `written` lists the acknowledged writes, even after an error.
    `on_compared` is a progress callback, which is called while the edited or counted items are
    read from the store."""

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
            plan_import, file, set_stock=set_stock, deduct=deduct, skip_invalid=skip_invalid
        )
        self._batch_items = MAX_BATCH_ITEMS
        self.on_compared: Callable[[int, int], None] = lambda _done, _total: None
        self.written: list[ItemWrite] = []

    def plan(self) -> ImportPlan:
        """Compare the file with the store. Raises StoreError and LocalError."""
        return self._compared()[0]

    def _compared(self) -> tuple[ImportPlan, dict[str, ReadItem]]:
        items = StoreItems(self._client)
        items.on_read, stored, level = self.on_compared, items.all(), level_of(self._client)
        plan = self._plan(
            stored,
            versions=items.versions,
            supply=items.supply,
            is_marked=lambda key: position_of(self._client, key) < inf,
            level=level,
        )
        steps_of(plan.writes, plan.sized)  # validates the batches, so that a dry run fails too
        return plan, stored

    def _replanned(self, former: ImportPlan, pending: Sequence[ItemWrite]) -> ImportPlan:
        """Plan the `pending` writes of the `former` plan again after a conflict.

        A fresh comparison is used only for the rows of an export, which record their original
        values. For other rows, it would silently undo the sales and edits since the first
        comparison, so they keep their planned writes. An item that was created in the meantime, or
        a counted item that was edited, must equal its row, because that change was not previewed.
        """
        (plan, stored), writes = self._compared(), []
        fresh = {each.item: each for each in plan.writes}
        counted = [each.item for each in pending if each.item in former.counted]
        current = StoreItems(self._client).versions(counted)
        edited = {name for name in counted if current[name].revision != former.revisions[name]}
        revisions = {name: former.revisions[name] for name in counted}
        for write in pending:
            now = stored.get(write.item)
            if write.item in edited or (now and not write.before):
                if write.item in fresh:
                    cause = f"another client gave {write.item} other values during the import"
                    raise LocalError(cause, "run the command again to see the remaining changes")
            elif write.item in plan.revisions and write.item not in plan.counted | former.counted:
                writes += [fresh[write.item]] if write.item in fresh else []
                revisions[write.item] = plan.revisions[write.item]
            elif now and stock_of(now) + write.request().get("restock", 0) < 0:
                writes.append(ItemWrite(write.item, write.values | {"stock": 0}, now))
            else:
                writes.append(write)
        return replace(plan, writes=writes, revisions=revisions, counted=former.counted)

    def apply(self, plan: ImportPlan, progress: Callable[[int, int], None]) -> None:
        """Write the plan, reporting the items done and their total. Raises StoreError and
        LocalError."""
        pending, conflicts = steps_of(plan.writes, plan.sized), 0
        while pending:
            steps = _first_batch(pending, self._batch_items)
            batch = list(chain(*steps))
            try:
                self._send(batch, plan)
            except RejectedError as error:
                if error.status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE and len(steps) > 1:
                    self._batch_items = len(batch) // 2
                elif error.reason in _CONFLICTS and conflicts < MAX_CONFLICTS:
                    conflicts += 1  # another client wrote an item or bought the last units
                    plan = self._replanned(plan, [*chain(*pending)])
                    pending = steps_of(plan.writes, plan.sized)
                else:
                    raise
                continue
            self.written += batch
            pending, conflicts = pending[len(steps) :], 0
            progress(len(self.written), len(self.written) + sum(map(len, pending)))

    def _send(self, batch: Sequence[ItemWrite], plan: ImportPlan) -> None:
        requests = [each.request() for each in batch]
        for request in requests:
            if revision := plan.revisions.get(request["item"]):
                request["if_revision"] = revision
        if batch[0].before:
            cells = [(old, key) for x, _, old in batch if old for key in plan.markers.get(x, ())]
            list(in_flight(lambda cell: self._mark(*cell), cells, MAX_WRITES))
            # A gift that an earlier batch created needs its choice beside the change of `uses`.
            used = {name for each in batch for name in each.values.get("uses") or ()}
            gifts = (used & plan.gifts).difference(each.item for each in batch)
            requests += [{"item": name, DEDUCT: False} for name in sorted(gifts)]
            self._client.change_items(map(with_removals, requests))
        else:
            self._client.create_items(requests)

    def _mark(self, item: ReadItem, key: str) -> None:
        # A ticket without an own limit cannot be restocked, but the items that it uses can.
        name = min(item.uses) if item.uses and item.capacity == NO_OWN_LIMIT else item.item
        try:
            mark(self._client, name, key)
        except RejectedError as error:
            if error.status != HTTPStatus.UNPROCESSABLE_ENTITY:  # the key has marked another item
                raise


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
