"""Checks how an import affects earlier orders and rooms (items with a capacity)."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Container, Mapping
from dataclasses import asdict
from typing import Any, Final

from emporium.admin._importing.earlier_sales import DEDUCT, Forecast, deducted, is_room, returning
from emporium.admin._importing.edited_cells import Supply, Versions
from emporium.admin._importing.writes import ImportPlan, ItemWrite, Returning
from emporium.client.catalog import ReadItem
from emporium.contracts._rules.text import in_a_line
from emporium.editions.item_files import _invalid_rows
from emporium.editions.item_files.drafts import MAX_LINES_SHOWN, ItemFile
from emporium.local.errors import LocalError

_RETURNS: Final = (
    "the import puts units on sale that may be sold already or may not exist; check the new totals"
)
Shortfall = Callable[[Mapping[str, Mapping[str, int]]], Counter[str] | Forecast]


class OrderEffects:
    """Completes an import plan, which must already have the writes for all rows of the file. `warn`
    adds warnings, and `deduct` adds writes that enable `deduct_earlier_sales`. `lines` maps each
    item to its line in the file."""

    def __init__(
        self,
        plan: ImportPlan,
        lines: Mapping[str, int],
        stored: Mapping[str, ReadItem],
        *,
        has_sales: Callable[[ReadItem], bool],
        shortfall: Shortfall,
        versions: Versions,
    ) -> None:
        self._plan, self._lines, self._stored, self._has_sales = plan, lines, stored, has_sales
        self._written = {each.item: each.values for each in plan.writes}
        self._sized = {x: [lines[x]] for x, values in self._written.items() if "capacity" in values}
        plan.rooms = {*self._sized, *(name for name, each in stored.items() if is_room(each))}
        self._converted = versions(
            [x for x in self._sized if x in stored and not is_room(stored[x])]
        )
        changed = {
            name: values["uses"] or {}
            for name, values, before in plan.writes
            if before and "uses" in values and (before.held or has_sales(before))
        }
        effect = shortfall(changed)
        self._effect = effect if isinstance(effect, Forecast) else Forecast(0, added=effect)
        # Line numbers in the file, by used item (such as a hall). `_users` has the lines of the
        # items that will use the hall, and `_leaving` those of the items whose orders move out of
        # it.
        self._users: dict[str, list[int]] = defaultdict(list)
        self._leaving: dict[str, list[int]] = defaultdict(list)
        for name, line in lines.items():
            old = stored[name].uses if name in stored else None
            for used in self._written.get(name, {}).get("uses", old) or ():
                self._users[used].append(line)
        for name in self._effect.ordered:
            before, after = self._seats(name)
            for room in before - after:
                self._leaving[room].append(lines[name])

    def _seats(self, name: str) -> list[Counter[str]]:
        """The seats that one unit of this item takes in each room, before and after the import."""
        return [
            Counter({used: n for used, n in (uses or {}).items() if used in self._plan.rooms})
            for uses in (self._stored[name].uses, self._written[name]["uses"])
        ]

    def _fields(self, name: str) -> dict[str, Any]:
        """Return the stored fields of the item `name`, updated with the values that the import
        writes."""
        fields = asdict(self._stored[name]) if name in self._stored else {"item": name, "stock": 0}
        if name in self._converted:
            fields["occupied"] = self._converted[name].occupied
        return fields | self._written.get(name, {})

    def deduct(self) -> None:
        """Enable `deduct_earlier_sales` on each item that the file's items use, unless it has a
        capacity. The store then reduces its stock by the units that earlier orders need."""
        for used in self._users:
            if used not in self._plan.rooms and not self._fields(used).get(DEDUCT):
                if used not in self._written:
                    values = self._written[used] = {}
                    self._plan.writes.append(ItemWrite(used, values, self._stored.get(used)))
                self._written[used][DEDUCT] = True

    def check(self, file: ItemFile, recorded: Container[str]) -> None:
        """Raise LocalError if existing orders would lose units, possibly because the file is
        outdated or incomplete. The rows of the `recorded` items come from an export that records
        their original values, so their changes are known to be deliberate."""
        if self._leaving and file.invalid:
            cause = "no row can be skipped while orders change rooms, because half a swap oversells"
            rows = map(in_a_line, _invalid_rows.messages(file.name, file.invalid))
            raise LocalError("\n  ".join([cause, *rows]), "nothing was written; correct these rows")
        losses = [
            f"{units:,} of the units of {each.item}"
            for each in filter(deducted, self._stored.values())
            if (units := returning(self._fields(each.item), self._effect.added[each.item]))
        ]
        columns = f"uses or {DEDUCT}" if losses else "uses"
        for name, ordered in self._effect.ordered.items():
            before, after = self._seats(name)
            if name not in recorded and (seats := before.total() - after.total()) > 0:
                rooms = " and ".join(before - after)
                losses.append(f"{seats * ordered:,} of the seats for {name} in {rooms}")
        if losses:
            more = " and others" if losses[MAX_LINES_SHOWN:] else ""
            raise LocalError(
                f"earlier orders would lose {', '.join(losses[:MAX_LINES_SHOWN])}{more}, which"
                " could then be sold again; nothing was written",
                f"correct {columns} in the file, or change it with `emporium edit-item`",
            )

    def warn(self, supply: Supply, *, stock_is_total: bool) -> None:
        """Add the warnings, and list in `plan.returning` the items whose sold units may go on sale
        again. With `stock_is_total`, the file's numbers probably include the sold units, so an item
        is listed even if its stock decreases."""
        plan, lines = self._plan, set()
        for name in dict.fromkeys([*self._users, *self._sized, *self._effect.rooms]):
            if text := self._effect.notice(self._fields(name)):
                plan.warnings[text] += self._sized.get(name) or self._users[name]
        for name in filter(self._stored.__contains__, self._written | self._leaving):
            before = self._stored[name]
            if name in plan.rooms:
                found = self._returning_seats(before)
            else:
                found = self._returning_stock(before, supply, 0 if stock_is_total else before.stock)
            if found:
                plan.returning.append(found)
                lines.update(self._leaving.get(name) or [self._lines[name]])
        if lines:
            plan.warnings[_RETURNS] = sorted(lines)

    def _returning_stock(self, item: ReadItem, supply: Supply, safe: int) -> Returning | None:
        stock = self._written[item.item].get("stock", 0)
        if stock <= safe or not self._has_sales(item):
            return None
        if (units := supply(item)) is None:
            return Returning(item.item, None, item.stock, stock, None)
        ordered = units - item.stock
        return Returning(item.item, ordered, item.stock, stock, ordered + stock)

    def _returning_seats(self, item: ReadItem) -> Returning | None:
        name, fields = item.item, self._fields(item.item)
        size, guests = fields["capacity"], fields["occupied"]
        free = max(0, size - guests - self._effect.moved[name])
        if name in self._converted:
            grows = free > item.stock
        else:
            grows = guests and size > (item.capacity or 0)
        if grows or name in self._leaving:
            return Returning(name, guests, item.stock, free, size)
        return None
