"""Compares an item file with a store's items, and lists the writes that an import needs."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import asdict, dataclass, field
from functools import partial
from typing import Any, Final, NamedTuple

from emporium.admin._importing.converted_ids import ConvertedIds
from emporium.admin._importing.counts import reviewed
from emporium.admin._importing.earlier_sales import DEDUCT, Forecast, deducted, returning
from emporium.admin._importing.edited_cells import Edits, Version, Versions, version_of
from emporium.admin._importing.open_users import open_users
from emporium.admin._importing.rule_changes import CLOSES, rule_changes
from emporium.client.catalog import ReadItem
from emporium.contracts._attribute_kinds import json_values
from emporium.contracts._attributes import ITEM_ATTRIBUTES, LATER_ITEM_ATTRIBUTES, ItemAttributes
from emporium.contracts._extended import item_values
from emporium.contracts._item_rules import first_problem
from emporium.contracts.activity import InitialItem
from emporium.contracts.catalog_requests import MOST_STOCK
from emporium.contracts.limits import QUANTITY_LIMIT
from emporium.contracts.shop_limits import MAX_ITEMS
from emporium.editions.item_files.drafts import MAX_LINES_SHOWN, ItemFile, ItemSource
from emporium.editions.item_files.reader import NO_STOCK
from emporium.local.errors import LocalError

_RETURNS: Final = (
    "--set-stock raises the stock of an item that has sales; if the file predates them, the sold"
    " units return to stock"
)
_STAYS_CLOSED: Final = (
    "the item is active in the file but stays closed in the store;"
    " `emporium edit-item ID --on-sale` opens it"
)
_HAS_CAPACITY: Final = (
    "the item has a capacity, so the file's stock is not used; a column `capacity` resizes it"
)
_ON_CONFLICTS: Final = (
    "run `emporium export-items NEW.csv` and repeat these edits there; to import the other rows,"
    " delete these from the file"
)
_Uses = Mapping[str, Mapping[str, int]]


class ItemWrite(NamedTuple):
    """The new values of an item. `before` is None for a new item."""

    item: str
    values: dict[str, Any]
    before: ReadItem | None = None

    def request(self) -> dict[str, Any]:
        """The item in a batch request. Stock is sent as a difference where the API allows it, so
        that units sold since the comparison do not return to the stock."""
        fields = {"item": self.item, **self.values}
        difference = fields["stock"] - self.before.stock if self.before and "stock" in fields else 0
        if 0 < abs(difference) <= QUANTITY_LIMIT:
            del fields["stock"]
            fields["restock"] = difference
        return fields


@dataclass(slots=True)
class ImportPlan:
    """The result of the comparison. `warnings` maps causes to lines of the file."""

    writes: list[ItemWrite] = field(default_factory=list)
    stock_kept: int = 0
    not_in_file: int = 0
    warnings: dict[str, list[int]] = field(default_factory=lambda: defaultdict(list))
    returning: list[ItemWrite] = field(default_factory=list)  # these may return sold units
    revisions: dict[str, str] = field(default_factory=dict)  # of the edited items of an export
    rooms: set[str] = field(default_factory=set)  # the items that have or get a capacity


def plan_import(
    file: ItemFile,
    stored: Mapping[str, ReadItem],
    *,
    set_stock: bool,
    has_sales: Callable[[ReadItem], bool] = lambda _: True,
    deduct: bool = False,
    shortfall: Callable[[_Uses], Counter[str] | Forecast] = lambda _: Counter(),
    versions: Versions | None = None,
    skip_invalid: bool = False,
) -> ImportPlan:
    """`has_sales` is called only for items whose stock would rise or whose rules would change.
    `shortfall` is `forecast`. Without `versions`, no item has confirmed orders. Raises LocalError
    if the file cannot be imported completely."""
    if set_stock and not any({"stock", "capacity"} & {*source.given} for source in file.sources):
        raise LocalError(
            f"{file.name} has no stock for --set-stock",
            "pass --column stock=NAME, or omit --set-stock",
        )
    plan, ids = ImportPlan(), _stable_ids(file, stored)
    file, ids = reviewed(
        file, ids, stored, plan.warnings, set_stock=set_stock, skip_invalid=skip_invalid
    )
    unlisted = stored.keys() - ids
    unlisted_titles = {stored[each].title.casefold() for each in unlisted}
    plan.not_in_file = len(unlisted - file.inactive.keys())
    _check_converted(file, ids, stored, unlisted - file.inactive.keys())
    if (count := len(ids) + len(unlisted)) > MAX_ITEMS:
        raise LocalError(f"the store would have {count:,} items; the limit is {MAX_ITEMS:,}")
    versions = versions or partial(_without_orders, stored)
    edits = Edits(file, set_stock=set_stock)
    edits.compare(stored, versions)
    stored = {**stored, **{name: each.item for name, each in edits.versions.items()}}
    plan.revisions = {name: each.revision for name, each in edits.versions.items()}
    plan.warnings.update(edits.warnings)
    for item_id, item, source in zip(ids, file.items, file.sources, strict=True):
        before, is_recorded = stored.get(item_id), item_id in edits.values
        _check_row(file, item, source)
        values = edits.values[item_id] if is_recorded else _changes(item, source, before)
        if "capacity" in values or getattr(before, "capacity", None) is not None:
            plan.rooms.add(item_id)
        is_dropped = item_id in plan.rooms and values.pop("stock", None) is not None
        if before and not set_stock and values.pop("stock", None) is not None:
            plan.stock_kept += 1
        if values:
            plan.writes.append(ItemWrite(item_id, values, before))
        is_counted = set_stock and not is_recorded and item_id not in plan.rooms
        counted = before if is_counted and "stock" in source.given else None
        if counted and deducted(counted) and "stock" in values:
            cause = f"the stock may or may not include its {deducted(counted):,} deducted units"
            edits.conflicts.append((source.line, f"{item_id}: {cause}"))
        if returns := counted and values.get("stock", 0) > counted.stock and has_sales(counted):
            plan.returning.append(plan.writes[-1])
        held = counted.held if counted else 0
        is_namesake = not before and item.title.casefold() in unlisted_titles
        is_undecided = "status" in file.columns and "on_sale" not in source.given
        warnings = {
            **dict.fromkeys(rule_changes(before, values, has_sales) if before else (), True),
            _RETURNS: returns,
            _HAS_CAPACITY: is_dropped and "capacity" not in source.given,
            _STAYS_CLOSED: before and not before.on_sale and is_undecided,
            NO_STOCK: not before and not {"stock", "capacity"} & {*source.given},
            "a new item has the title of an existing item with another id": is_namesake,
            "the item keeps the id from an earlier import": item_id != item.item,
            "more units are held than the file lists": held > item.stock + source.held,
        }
        for cause in filter(warnings.get, warnings):
            plan.warnings[cause].append(source.line)
    if rows := [f"{file.name}:{line}: {cause}" for line, cause in sorted(edits.conflicts)]:
        raise LocalError("\n  ".join(["the file conflicts with the store", *rows]), _ON_CONFLICTS)
    for item_id, line in file.inactive.items():
        if item_id in unlisted and stored[item_id].on_sale:
            plan.writes.append(ItemWrite(item_id, {"on_sale": False}, stored[item_id]))
            plan.warnings[CLOSES].append(line)
    _check_rules(file, ids, plan.writes, stored)
    changed = {
        each.item: each.values["uses"] or {}
        for each in plan.writes
        if each.before and "uses" in each.values and (each.before.held or has_sales(each.before))
    }
    lines = {name: source.line for name, source in zip(ids, file.sources, strict=True)}
    plan.rooms |= {each for each in unlisted if getattr(stored[each], "capacity", None) is not None}
    effect = shortfall(changed)
    effect = effect if isinstance(effect, Forecast) else Forecast(0, added=effect)
    if deduct:
        _plan_deductions(plan, lines, stored)
    _warn_of_earlier_orders(plan, lines, stored, effect, versions)
    _warn_of_open_users(plan, file.inactive | lines, stored)
    _check_deducted(plan, stored, effect.added)
    return plan


def _without_orders(stored: Mapping[str, ReadItem], names: list[str]) -> dict[str, Version]:
    return {name: version_of(stored[name], stored[name].held) for name in names}


def _warn_of_open_users(
    plan: ImportPlan, lines: Mapping[str, int], stored: Mapping[str, ReadItem]
) -> None:
    for names, text in open_users(stored, {each.item: each.values for each in plan.writes}):
        plan.warnings[text] = sorted(lines[name] for name in names if name in lines)


def _check_row(file: ItemFile, item: InitialItem, source: ItemSource) -> None:
    if item.stock + source.held > MOST_STOCK:
        raise LocalError(f"{file.name}:{source.line}: stock and held exceed {MOST_STOCK:,}")


def _users(
    plan: ImportPlan, lines: Mapping[str, int], stored: Mapping[str, ReadItem]
) -> dict[str, list[int]]:
    """By used item, the lines of the items that will use it."""
    written = {each.item: each.values for each in plan.writes}
    users = defaultdict(list)
    for name, line in lines.items():
        for used in (
            written.get(name, {}).get("uses", getattr(stored.get(name), "uses", None)) or ()
        ):
            users[used].append(line)
    return users


def _plan_deductions(
    plan: ImportPlan, lines: Mapping[str, int], stored: Mapping[str, ReadItem]
) -> None:
    """Deduct earlier sales from each item without a capacity that the file's items use."""
    written = {each.item: each.values for each in plan.writes}
    for used in _users(plan, lines, stored):
        before, values = stored.get(used), written.get(used, {})
        if used not in plan.rooms and not values.get(DEDUCT, getattr(before, DEDUCT, False)):
            values[DEDUCT] = True
            if used not in written:
                plan.writes.append(ItemWrite(used, values, before))


def _warn_of_earlier_orders(
    plan: ImportPlan,
    lines: Mapping[str, int],
    stored: Mapping[str, ReadItem],
    effect: Forecast,
    versions: Versions,
) -> None:
    """Warn about each item that the file's items use or leave, and each capacity that it sets."""
    written, users = {each.item: each.values for each in plan.writes}, _users(plan, lines, stored)
    sized = {name: [lines[name]] for name, values in written.items() if "capacity" in values}
    existing = [name for name in sized if name in stored]
    converted = versions([x for x in existing if getattr(stored[x], "capacity", None) is None])
    for name in dict.fromkeys([*users, *sized, *effect.rooms]):
        fields = asdict(stored[name]) if name in stored else {"item": name, "stock": 0}
        if name in converted:
            fields["occupied"] = converted[name].occupied
        if text := effect.notice(fields | written.get(name, {})):
            plan.warnings[text] += sized.get(name) or users[name]


def _check_deducted(plan: ImportPlan, stored: Mapping[str, ReadItem], added: Counter[str]) -> None:
    """Raise LocalError if deducted units would return, which an old file must not cause."""
    written = {each.item: each.values for each in plan.writes}
    for before in filter(deducted, stored.values()):
        if units := returning(asdict(before) | written.get(before.item, {}), added[before.item]):
            raise LocalError(
                f"earlier orders would lose {units:,} of the units of {before.item}, which could"
                " then be sold again; nothing was written",
                f"correct uses or {DEDUCT} in the file, or change it with `emporium edit-item`",
            )


def _check_rules(
    file: ItemFile, ids: list[str], writes: list[ItemWrite], stored: Mapping[str, ReadItem]
) -> None:
    """Raise LocalError if the store would reject a batch, after accepting those before it."""
    later = {each.name: each.kind for each in LATER_ITEM_ATTRIBUTES}
    changes = {
        write.item: {n: later[n].from_json(v) for n, v in write.values.items() if n in later}
        for write in writes
    }
    if not any(changes.values()):
        return
    before = {name: json_values(each, LATER_ITEM_ATTRIBUTES) for name, each in stored.items()}
    after = {
        name: ItemAttributes(**(before.get(name, {}) | changes.get(name, {})))
        for name in before.keys() | changes.keys()
    }
    users = Counter(used for each in after.values() for used, _ in each.uses)
    errors = []
    for name, source in zip(ids, file.sources, strict=True):
        if changes.get(name) and (found := first_problem({name: after[name]}, after.get, users)):
            if found.field in file.columns:
                cause = f"{file.columns[found.field]}: {found.rule}"
            else:  # only a new start can conflict with a stored value
                cause = f"{file.columns['sale_starts_at']}: the stored {found.field} {found.rule}"
            errors.append(f"{file.name}:{source.line}: {cause}")
    if errors:
        raise LocalError(_listed("the file conflicts with the store's items", errors))


def _listed(cause: str, rows: list[str]) -> str:
    more = [f"and {len(rows) - MAX_LINES_SHOWN:,} more"] * (len(rows) > MAX_LINES_SHOWN)
    return "\n  ".join([cause, *rows[:MAX_LINES_SHOWN], *more])


def _check_converted(
    file: ItemFile, ids: list[str], stored: Mapping[str, ReadItem], unlisted: Iterable[str]
) -> None:
    """Raise LocalError if a new id is another spelling of an id that the file lacks."""
    converted = ConvertedIds(stored[each] for each in sorted(unlisted))
    found = []
    for new, item, source in zip(ids, file.items, file.sources, strict=True):
        title = item.title if "title" in source.given else ""
        if new not in stored and (original := converted.original(new, title)):
            found.append(f"{file.name}:{source.line}: {new} looks like the store's item {original}")
    if found:
        cause = "ids seem retyped or converted by a spreadsheet, so items would be duplicated"
        raise LocalError(
            _listed(cause, found),
            "restore the ids and format their column as text; if the items differ, create the new"
            " one with `emporium add-item`",
        )


def _stable_ids(file: ItemFile, stored: Mapping[str, ReadItem]) -> list[str]:
    """The id of each row. In a shop's export, an id changes when the product gets an SKU or its SKU
    is reused. Such a row keeps the id that the store has, or its stock would be added twice."""
    ids = [item.item for item in file.items]
    unclaimed = stored.keys() - ids
    candidates = [
        (index, other)
        for index, source in enumerate(file.sources)
        for other in source.other_ids
        if other in unclaimed and ids[index] not in stored
    ]
    claims = Counter(other for _, other in candidates)
    for index, other in candidates:
        is_distinctive = claims[other] == 1 and not other.isdigit()
        matches = is_distinctive or stored[other].title == file.items[index].title
        if matches and other in unclaimed and ids[index] not in stored:
            unclaimed.remove(other)
            ids[index] = other
    return ids


def _initial_values(item: InitialItem) -> dict[str, Any]:
    values = {name: getattr(item, name) for name in ("title", "topic", "price", "stock")}
    stored = item_values(item)
    return values | {
        each.name: each.kind.to_json(stored[each.name])
        for each in ITEM_ATTRIBUTES
        if stored[each.name] != each.default
    }


def _changes(item: InitialItem, source: ItemSource, before: ReadItem | None) -> dict[str, Any]:
    if before is None:
        return _initial_values(item)
    changes, stored = {}, item_values(item)
    attributes = {each.name: each.kind.to_json(stored[each.name]) for each in ITEM_ATTRIBUTES}
    for name in source.given:
        old = getattr(before, name)
        new = attributes[name] if name in attributes else getattr(item, name)
        if name == "stock":
            new = _available(item.stock, source.held, before)
        # The reader trims cells, which is no reason to change a stored text.
        if (old.strip() != new.strip()) if type(old) is type(new) is str else (old != new):
            changes[name] = new
    return changes


def _available(stock: int, held: int, before: ReadItem) -> int:
    """The stock for a row without a record, which counts unsold units, including held ones."""
    if stock == before.stock and held > before.held:
        return stock  # its holds have been confirmed, or belong to the row that was copied
    new = max(0, stock + held - before.held)
    # The file that gave a room its size still matches after a deduction.
    return before.stock if max(0, new - deducted(before)) == before.stock else new
