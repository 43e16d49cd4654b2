"""Compares an item file with a store's items, and lists the writes that an import needs."""

import shlex
from collections import Counter
from collections.abc import Callable, Container, Iterator, Mapping
from functools import partial
from typing import Any, Final

from emporium.admin.importing.counts import reject, reviewed
from emporium.admin.importing.edited_cells import Edits
from emporium.admin.importing.retyped_names import adopt_stored_ids
from emporium.admin.importing.store_items import (
    Supply,
    Version,
    Versions,
    deducted,
    fields_in,
    has_capacity,
    judged,
)
from emporium.admin.importing.ticket_rules import drop_mentions, partial_uses
from emporium.admin.importing.writes import ImportPlan, ItemWrite
from emporium.client.catalog import ReadItem
from emporium.contracts.activity import InitialItem
from emporium.core.contracts.messages.catalog_requests import MOST_STOCK
from emporium.core.contracts.rules.attribute_kinds import json_values
from emporium.core.contracts.rules.attributes import (
    EARLIER_SALES_LEVEL,
    EXTENDED_ITEM_ATTRIBUTES,
    ITEM_ATTRIBUTES,
    ItemAttributes,
)
from emporium.core.contracts.rules.extended import item_values
from emporium.core.contracts.rules.item_rules import first_problem
from emporium.core.contracts.rules.shop_limits import MAX_ITEMS
from emporium.core.contracts.rules.supply_rules import (
    DEDUCT,
    choice_rule,
    limit_problem,
    missing_choices,
    undecided_goods,
)
from emporium.core.contracts.rules.text import in_a_line
from emporium.editions.item_files import invalid_rows
from emporium.editions.item_files.drafts import MAX_LINES_SHOWN, ItemFile, ItemSource
from emporium.editions.item_files.reader import NO_STOCK
from emporium.editions.item_files.values.typography import comparable
from emporium.local.errors import LocalError

_STAYS_CLOSED: Final = (
    "the item is active in the file but stays closed in the store;"
    " `emporium edit-item ID --on-sale` opens it"
)
_HAS_CAPACITY: Final = (
    "the item has a capacity, so the file's stock is not used;"
    " `emporium edit-item ID --capacity N` resizes it"
)
_NO_TICKET: Final = "the item has a stock and no room, so the file's own limit is not used"
_ON_CONFLICTS: Final = (
    "nothing was written; correct these cells, or run `emporium export-items NEW.csv` and decide"
    " from its current values what to edit"
)


def plan_import(
    file: ItemFile,
    stored: Mapping[str, ReadItem],
    *,
    set_stock: bool,
    deduct: bool = False,
    versions: Versions | None = None,
    supply: Supply = lambda _: None,
    is_marked: Callable[[str], bool] = lambda _: False,
    skip_invalid: bool = False,
    level: int = 0,
) -> ImportPlan:
    """Plan and preview the writes of an import into a store at the feature level `level`, which
    is 0 if it is unknown.

    `versions` reads the current state of items; without it, the plan assumes that no item has
    confirmed orders. `supply` returns the total units that an item has ever received. Raises
    LocalError if the file cannot be imported completely."""
    if set_stock and not any({"stock", "capacity"} & {*source.given} for source in file.sources):
        raise LocalError(
            f"{file.name} has no stock for --set-stock",
            "pass --column stock=NAME, or omit --set-stock",
        )
    doubts = adopt_stored_ids(file, stored)
    plan, ids = ImportPlan(), _stable_ids(file, stored)
    file, ids = reviewed(
        file,
        ids,
        stored,
        plan.warnings,
        doubts=doubts,
        set_stock=set_stock,
        skip_invalid=skip_invalid,
    )
    unlisted = stored.keys() - ids
    unlisted_titles = {comparable(stored[each].title) for each in unlisted}
    plan.not_in_file = len(unlisted - file.inactive.keys())
    if (count := len(ids) + len(unlisted)) > MAX_ITEMS:
        raise LocalError(f"the store would have {count:,} items; the limit is {MAX_ITEMS:,}")
    versions = versions or partial(_without_orders, stored)
    edits = Edits(file, set_stock=set_stock)
    edits.compare(stored, versions, supply, is_marked)
    if rows := [f"{file.name}:{line}: {cause}" for line, cause in sorted(edits.conflicts)]:
        raise LocalError("\n  ".join(["the file conflicts with the store", *rows]), _ON_CONFLICTS)
    if set_stock:
        plan.counted = {*_counted(file, ids, stored)} - edits.values.keys()
    # A stock is sent as a difference, which is right only for the revision that it was read with.
    current = {**versions(sorted(plan.counted)), **edits.versions}
    stored = {**stored, **{name: each.item for name, each in current.items()}}
    plan.revisions = {name: each.revision for name, each in current.items()}
    plan.warnings.update(edits.warnings)
    plan.lines, plan.markers, ambiguous = dict(file.inactive), edits.markers, {}
    for item_id, item, source in zip(ids, file.items, file.sources, strict=True):
        if item.stock + source.held > MOST_STOCK:
            raise LocalError(f"{file.name}:{source.line}: stock and held exceed {MOST_STOCK:,}")
        before, is_recorded = stored.get(item_id), item_id in edits.values
        values = edits.values[item_id] if is_recorded else _changes(item, source, before)
        if before and not is_recorded and drop_mentions(file, before, values, stored):
            plan.warnings[_NO_TICKET].append(source.line)
        is_sized = "capacity" in values or has_capacity(before)
        is_dropped = is_sized and values.pop("stock", None) is not None
        if before and not set_stock and values.pop("stock", None) is not None:
            plan.stock_kept += 1
        if before and not is_recorded and (cause := _ambiguity(file, before, values, stored)):
            ambiguous[source.line] = cause
            continue
        plan.lines[item_id] = source.line
        if values:
            plan.writes.append(ItemWrite(item_id, values, before))
        counted = before if set_stock and not is_recorded else None
        held = counted.held if counted and "stock" in source.given and not is_sized else 0
        is_namesake = not before and comparable(item.title) in unlisted_titles
        is_undecided = "status" in file.columns and "on_sale" not in source.given
        warnings = {
            _HAS_CAPACITY: before and is_dropped and "capacity" not in source.given,
            _STAYS_CLOSED: before and not before.on_sale and is_undecided,
            NO_STOCK: not (before or is_sized or "stock" in source.given),
            "a new item has the title of an existing item with another id": is_namesake,
            "the item keeps the id from an earlier import": item_id != item.item,
            "more units are held than the file lists": held > item.stock + source.held,
        }
        for cause in filter(warnings.get, warnings):
            plan.warnings[cause].append(source.line)
    reject(file, ambiguous, skip_invalid=skip_invalid)
    for item_id in file.inactive:
        if item_id in unlisted and stored[item_id].on_sale:
            plan.writes.append(ItemWrite(item_id, {"on_sale": False}, stored[item_id]))
    _check_rules(file, plan, stored)
    plan.sized = {name for name, each in stored.items() if has_capacity(each)}
    plan.sized.update(each.item for each in plan.writes if "capacity" in each.values)
    if deduct:
        _set_deductions(plan, stored, dict.fromkeys(_undeducted_goods(plan, stored), True))
    elif level >= EARLIER_SALES_LEVEL:
        plan.gifts = {*_gifts(file, ids)}
        _set_deductions(plan, stored, _choices(file, plan, stored))
    _check_level(plan, level)
    # An export's record proves that no sale lies between its stock and the edit.
    plan.changes = [
        each.request() if each.item in edits.values else {"item": each.item, **each.values}
        for each in plan.writes
    ]
    plan.judge(judged(stored, plan.changes, versions, supply))
    _check_seats(file, plan, edits.values, supply)
    return plan


def _counted(file: ItemFile, ids: list[str], stored: Mapping[str, ReadItem]) -> Iterator[str]:
    """The existing items whose stock differs from the file's."""
    for name, item, source in zip(ids, file.items, file.sources, strict=True):
        before = stored.get(name)
        if before and not has_capacity(before) and "stock" in _changes(item, source, before):
            yield name


def _check_level(plan: ImportPlan, level: int) -> None:
    """Check the feature level for all writes at once. Otherwise the store might accept the first
    batches, and reject a later batch that needs a higher level."""
    needed = {
        each.name: each.level
        for each in EXTENDED_ITEM_ATTRIBUTES
        if any(each.name in write.values for write in plan.writes)
    }
    if any(write.before and "stock" in write.values for write in plan.writes):
        needed["--set-stock"] = EARLIER_SALES_LEVEL  # the first level with revisions
    for name, lowest in needed.items():
        if 0 < level < lowest:
            raise LocalError(
                f"{name} needs feature level {lowest}, but the store has level {level}",
                "run `emporium upgrade finalize` first; nothing was written",
            )


def _gifts(file: ItemFile, ids: list[str]) -> Iterator[str]:
    """The items whose row turns `deduct_earlier_sales` off."""
    for name, item, source in zip(ids, file.items, file.sources, strict=True):
        if DEDUCT in source.given and not item_values(item)[DEDUCT]:
            yield name


def _undeducted_goods(plan: ImportPlan, stored: Mapping[str, ReadItem]) -> Iterator[str]:
    """The items with a stock that the file's items use, unless they deduct earlier sales."""
    written = {each.item: each.values for each in plan.writes}
    for name in plan.lines:
        former = stored[name].uses if name in stored else None
        for used in written.get(name, {}).get("uses", former) or ():
            deducts = used in stored and stored[used].deduct_earlier_sales
            if used not in plan.sized and not written.get(used, {}).get(DEDUCT, deducts):
                yield used


def _choices(file: ItemFile, plan: ImportPlan, stored: Mapping[str, ReadItem]) -> dict[str, bool]:
    """The `deduct_earlier_sales` of the goods that the file's items gain. The store cannot choose
    it for a write with a revision. Raises LocalError if it has no default."""
    if not any(each.values.get("uses") for each in plan.writes):
        return {}
    before = {name: fields_in(each) for name, each in stored.items()}
    changes = [each.request() for each in plan.writes]
    if rows := [
        f"{file.name}:{plan.lines[changes[at]['item']]}: uses {choice_rule(used)}"
        for at, used in missing_choices(before, changes)
        if used not in plan.gifts
    ]:
        raise LocalError(
            _listed("nothing was written, because earlier sales need a choice", rows),
            f"pass --deduct to deduct them, or set {DEDUCT} to false in the row of a gift",
        )
    return {used: used not in plan.gifts for used in undecided_goods(before, changes)}


def _set_deductions(
    plan: ImportPlan, stored: Mapping[str, ReadItem], choices: Mapping[str, bool]
) -> None:
    written = {each.item: each.values for each in plan.writes}
    for used, choice in choices.items():
        if used in written:
            written[used][DEDUCT] = choice
        elif used in stored:
            plan.writes.append(ItemWrite(used, {DEDUCT: choice}, stored[used]))


def _check_seats(
    file: ItemFile, plan: ImportPlan, recorded: Container[str], supply: Supply
) -> None:
    """Raise LocalError if existing orders would lose seats because the file may be outdated or
    incomplete. The rows of the `recorded` items come from an export, so their changes are edits."""
    for _, values, before in plan.writes if file.invalid else ():
        moves = before and "uses" in values and plan.sized & {*(before.uses or ())}
        if before and moves and supply(before) != before.stock:
            cause = "no row can be skipped while orders change rooms, because half a swap oversells"
            rows = map(in_a_line, invalid_rows.messages(file.name, file.invalid))
            raise LocalError("\n  ".join([cause, *rows]), "nothing was written; correct these rows")
    losses = [each for each in plan.preview.effects if each.kind == "seats_lost"]
    if texts := [each.text for each in losses if each.items[0] not in recorded]:
        raise LocalError(
            _listed("the file may be outdated, so nothing was written", texts),
            f"correct uses or {DEDUCT} in the file, or change it with `emporium edit-item`",
        )


def _ambiguity(
    file: ItemFile, before: ReadItem, values: Mapping[str, Any], stored: Mapping[str, ReadItem]
) -> str:
    """The reason why a row's quantity or room is ambiguous, if it is. This applies to rows
    without an `exported` cell, in which an export records the original values."""
    if "stock" in values and deducted(before):
        return (
            f"the stock of {before.item} may or may not include its {deducted(before):,} deducted"
            f" units; empty the cell, and run `emporium edit-item {before.item} --stock N`, where N"
            " counts only the units that can still be sold"
        )
    return partial_uses(file, before, values, stored)


def _without_orders(stored: Mapping[str, ReadItem], names: list[str]) -> dict[str, Version]:
    return {name: Version(stored[name], stored[name].held) for name in names}


def _check_rules(file: ItemFile, plan: ImportPlan, stored: Mapping[str, ReadItem]) -> None:
    """Raise LocalError if a write would break an item rule. Without this check, the store would
    reject that batch after accepting the earlier batches, and leave a partial import."""
    extended = {each.name: each.kind for each in EXTENDED_ITEM_ATTRIBUTES}
    changes = {
        write.item: {n: extended[n].from_json(v) for n, v in write.values.items() if n in extended}
        for write in plan.writes
    }
    if not any(changes.values()):
        return
    before = {name: json_values(each, EXTENDED_ITEM_ATTRIBUTES) for name, each in stored.items()}
    after = {
        name: ItemAttributes(**(before.get(name, {}) | changes.get(name, {})))
        for name in before.keys() | changes.keys()
    }
    users = Counter(used for each in after.values() for used, _ in each.uses)
    errors = []
    for name, values, old in plan.writes:
        if changes.get(name) and (found := first_problem({name: after[name]}, after.get, users)):
            if found.field in file.columns:
                column = file.columns[found.field]
                cause = f"{column}: {found.rule}; --ignore-column {shlex.quote(column)} drops it"
            else:  # the invalid field is not in the file, so the cause is a new `sale_starts_at`
                cause = f"{file.columns['sale_starts_at']}: the stored {found.field} {found.rule}"
            errors.append(f"{file.name}:{plan.lines[name]}: {cause}")
        if problem := limit_problem(fields_in(old) if old else {}, values):
            errors.append(f"{file.name}:{plan.lines[name]}: {name}: {' '.join(problem)}")
    if errors:
        raise LocalError(_listed("the file conflicts with the store's items", errors))


def _listed(cause: str, rows: list[str]) -> str:
    more = [f"and {len(rows) - MAX_LINES_SHOWN:,} more"] * (len(rows) > MAX_LINES_SHOWN)
    return "\n  ".join([cause, *rows[:MAX_LINES_SHOWN], *more])


def _stable_ids(file: ItemFile, stored: Mapping[str, ReadItem]) -> list[str]:
    """The item id of each row.

    In a file exported from other shop software, a row's id changes when the product gets an SKU or
    its SKU is reused. Such a row keeps the id from the earlier import. Otherwise it would create a
    second item, and its stock would be added twice.
    """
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
        # The file reader trims cells, so a difference in surrounding whitespace is not a change.
        if (old.strip() != new.strip()) if type(old) is type(new) is str else (old != new):
            changes[name] = new
    return changes


def _available(stock: int, held: int, before: ReadItem) -> int:
    """The stock to write for a row without an `exported` cell. The row's `stock` plus `held` is its
    count of all unsold units. The new stock is that sum minus the units that are now held in the
    store (`before.held`)."""
    if stock == before.stock and held > before.held:
        # Do not add the row's extra held units: those holds have since been confirmed, or the row
        # was copied from another item.
        return stock
    new = max(0, stock + held - before.held)
    # The store may have deducted earlier sales from a used item, such as a hall. Importing the
    # hall's original size again must not put those units back on sale.
    return before.stock if max(0, new - deducted(before)) == before.stock else new
