"""Reads an item file and validates its items.

Unless `skip_invalid` is set, an invalid row fails the whole file, and the error lists the invalid
rows.
"""

import shlex
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import islice
from pathlib import Path
from typing import Any, Final

from msgspec import structs

from emporium.contracts.activity import InitialItem
from emporium.core.contracts.rules import shop_limits
from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT
from emporium.core.contracts.rules.attributes import NO_ITEM_ATTRIBUTES, ItemAttributes, is_room
from emporium.core.contracts.rules.item_rules import first_problem
from emporium.core.contracts.rules.limits import ITEM_ID, LONGEST_TITLE, LONGEST_TOPIC
from emporium.core.contracts.rules.price_decimals import price_rule
from emporium.core.contracts.rules.still_selling import WINDOW, still_selling
from emporium.core.contracts.rules.text import RULE, in_a_line, is_text
from emporium.core.ops.text_files import FileError
from emporium.editions.item_files import detection, invalid_rows
from emporium.editions.item_files.columns.columns import SALE_RULES
from emporium.editions.item_files.columns.rooms import Rooms
from emporium.editions.item_files.columns.rule_columns import (
    NO_VALUE,
    is_room_name,
)
from emporium.editions.item_files.columns.unused import unused_sheets
from emporium.editions.item_files.draft import Draft, FileCell
from emporium.editions.item_files.drafts import CellError, ItemFile, ItemSource
from emporium.editions.item_files.formats import (
    workbook,
)
from emporium.editions.item_files.options import MAX_ITEMS, ReadOptions
from emporium.editions.item_files.values import amounts, currency, prices, sale_rules, times
from emporium.editions.item_files.values.ids import has_hash, ids_of
from emporium.editions.item_files.values.quantities import (
    DuplicateError,
    Stocks,
    capacity_of,
    repeated_lines,
)
from emporium.editions.item_files.values.typography import comparable

NO_STOCK: Final = (
    "missing stock is read as 0; see --column stock=NAME, or --stock N if no row has a stock"
)
_MAX_SHEETS: Final = 10  # the most sheets to search for a header; each needs a subprocess


def read(path: str | Path, options: ReadOptions) -> ItemFile:
    """Read an item file. Raises FileError."""
    table = first = workbook.read_table(path, options)
    if not (first.has_header or options.sheet):
        # The first sheet may be a cover sheet, so look for a header in the other visible sheets.
        covers = [first.sheet]
        for sheet in islice(filter(first.others.get, first.others), _MAX_SHEETS - 1):
            if (found := workbook.read_table(path, replace(options, sheet=sheet))).has_header:
                table = found._replace(others=found.others | dict.fromkeys(covers, False))
                break
            covers.append(sheet)
    return _read(table, str(path), options)


def parse(text: str, name: str, options: ReadOptions) -> ItemFile:
    """Parse an item file's text. `name` is the file name in errors. Raises FileError."""
    return _read(workbook.Table(text.removeprefix("\ufeff").split("\n"), "", {}), name, options)


def _read(table: workbook.Table, name: str, options: ReadOptions) -> ItemFile:
    others = [] if options.sheet else [*filter(table.others.get, table.others)]
    doubts = [*filter(None, [table.problem]), *unused_sheets(table.sheet, others)]
    try:
        report = _parse(table.lines, name, options, doubts)
    except FileError as error:
        lines = (str(error), in_a_line(table.warning), *doubts)
        raise FileError("\n".join(filter(None, lines))) from None
    if doubts:
        raise FileError("\n".join([f"{name}: nothing was loaded", *doubts]))
    if table.warning:
        report.warnings[table.warning] = []
    return report


def _parse(lines: Iterable[str], name: str, options: ReadOptions, doubts: list[str]) -> ItemFile:
    """`doubts` receives the lines of the error about unused columns."""
    report = ItemFile(name, chosen=tuple(options.columns))
    limit = shop_limits.MAX_ITEMS if options.is_import else MAX_ITEMS
    try:
        drafts = list(islice(detection.drafts(lines, options, report, doubts), limit + 1))
        other_currency = currency.check(drafts, options)
        items = dict(_validated(drafts, limit, options, report))
        if is_room_name(report.columns.get("uses", "")):
            _check_room_ids(drafts, items, options, report)
        report.items = _consistent(items, options, report)
        # An import checks the sale windows later, when it also knows the store's existing items.
        if "uses" in report.columns and not options.is_import:
            _check_windows(report)
    except CellError as error:
        raise FileError(f"{name}:{error}") from None
    if other_currency:
        report.warnings[other_currency] = []
    if report.invalid and not (options.skip_invalid and (report.items or report.inactive)):
        raise FileError("\n".join(filter(None, (_rejection(report, options), other_currency))))
    if not report.items and not (options.is_import and report.inactive):
        causes = f" (skipped: {', '.join(report.skipped)})" if report.skipped else ""
        raise FileError(f"{name}: no items found{causes}")
    for cause, numbers in list(report.warnings.items()):
        report.warnings[cause] = [number for number in numbers if number not in report.invalid]
        if numbers and not report.warnings[cause]:
            del report.warnings[cause]
    if options.stock is not None:
        report.columns.pop("stock", None)
    return report


def _rejection(report: ItemFile, options: ReadOptions) -> str:
    count, valid = len(report.invalid), len(report.items)
    total = f"{count:,} invalid row{'s' * (count > 1)}"
    if options.stock_use == "set" and (repeated := repeated_lines(report)):
        total += "; put each item's total in one row"
        if "price" not in report.columns:
            # The first row of a repeated id is valid, but `--skip-invalid` would not load it, so do
            # not count it. Its stock is ignored, because it may be only part of the total. Without
            # a selling price, the row then has nothing to import.
            valid -= len(repeated - report.invalid.keys())
    if valid:
        total += f"; --skip-invalid loads the {valid:,} valid item{'s' * (valid > 1)}"
    lines = [*invalid_rows.messages(report.name, report.invalid), total]
    return "\n".join(map(in_a_line, lines))


def _validated(
    drafts: list[Draft], limit: int, options: ReadOptions, report: ItemFile
) -> Iterator[tuple[int, InitialItem]]:
    if len(drafts) > limit:
        raise CellError(drafts[-1].item, f"the file has more than {limit} items")
    numbers = (cell.text for draft in drafts for cell in (draft.price, draft.stock))
    mark = options.decimal_mark or amounts.decimal_mark(numbers)
    stocks, is_delivery = Stocks(drafts, options, mark, report), options.stock_use == "add"
    first_lines: dict[str, int] = {}
    retyped = {} if is_delivery else _retyped(drafts, options, report)
    titles: dict[int, str] = {}
    for draft in drafts:
        line = draft.item.line
        try:
            _check_id(draft.item, {} if is_delivery else first_lines, retyped)
            quantity = stocks.of(draft)
            attributes = _attributes(draft, mark, options, has_stock=quantity is not None)
            if attributes and attributes.capacity is not None:
                quantity = attributes.capacity
            is_a_room = attributes is not None and is_room(attributes.capacity, attributes.uses)
            # A room without a price is closed, unless its row says otherwise.
            is_closed = is_a_room and not (draft.price.text or draft.on_sale.text)
            on_sale = not is_closed and sale_rules.on_sale_of(draft.on_sale)
            has_price = draft.price.text or (draft.price.column and (on_sale or not is_a_room))
            item = InitialItem(
                draft.item.text,
                quantity or 0,
                _price(draft, options, mark, report) if has_price else 0,
                _text(draft.topic.holding(draft.topic.text or options.topic), LONGEST_TOPIC),
                _text(draft.title, LONGEST_TITLE),
                on_sale,
                sale_rules.limit_of(draft.limit_per_customer, mark),
                attributes,
            )
            if options.is_import:
                report.sources.append(_source(draft, options, mark, report))
        except CellError as error:
            report.invalid[line] = _with_remedy(error, report)
            continue
        if quantity is None and not options.is_import:
            report.warnings[NO_STOCK].append(line)
        if report.columns and item.on_sale and not item.price and not options.is_import:
            report.warnings["the price is 0"].append(line)
        titles[line] = item.title
        yield line, item
    counts = Counter(titles.values())
    if report.columns and len(counts) < len(titles) and not (is_delivery or report.exported):
        lines = [line for line, title in titles.items() if counts[title] > 1]
        report.warnings["several items have the same title"] = lines


def _check_room_ids(
    drafts: list[Draft], items: dict[int, InitialItem], options: ReadOptions, report: ItemFile
) -> None:
    """Drop and report the tickets that name their room by its title."""
    known = {each.item: each for each in (*items.values(), *options.stored_items())}
    rooms = {comparable(known[name].title): name for name in sorted(Rooms(known.values()).usable)}
    for cell in (cell for x in drafts for each, cell in x.attributes if each.name == "uses"):
        rules = items[cell.line].attributes if cell.line in items else None
        room = rooms.get(comparable(cell.text))
        if rules and room and not dict(rules.uses).keys() <= known.keys():
            cause = f"{cell.text[:40]!r} is no id; enter the room's id, {room}"
            report.invalid[cell.line] = CellError(cell, cause)
            del items[cell.line]


def _consistent(
    items: dict[int, InitialItem], options: ReadOptions, report: ItemFile
) -> tuple[InitialItem, ...]:
    """Drop and report the items whose attributes conflict with each other or with another item,
    such as `uses` that names a missing item. `items` is keyed by line number."""
    # In an import, an item that the file lacks may exist in the store.
    absent = NO_ITEM_ATTRIBUTES if options.is_import else None

    def stored(name: str) -> ItemAttributes | None:
        return known.get(name, absent)

    # The second pass drops the items whose `uses` names an item that the first pass dropped.
    for _ in range(2):
        known = {each.item: each.attributes or NO_ITEM_ATTRIBUTES for each in items.values()}
        for line, each in items.items():
            if each.attributes and (found := first_problem({each.item: each.attributes}, stored)):
                cell = FileCell("", line, report.columns[found.field])
                report.invalid[line] = _with_remedy(CellError(cell, found.rule), report)
        items = {line: each for line, each in items.items() if line not in report.invalid}
    report.sources = [each for each in report.sources if each.line in items]
    return tuple(items.values())


def _with_remedy(error: CellError, report: ItemFile) -> CellError:
    """If the invalid cell holds a rule, add the option that loads the file without that rule."""
    column = error.cell.column
    if column in map(report.columns.get, (*SALE_RULES, "capacity", "own limit")):
        error.args = (f"{error}; --ignore-column {shlex.quote(column)} drops the column",)
    return error


def _check_windows(report: ItemFile) -> None:
    items = {
        each.item: structs.replace(each.attributes, on_sale=each.on_sale)
        for each in report.items
        if each.attributes
    }
    report.warnings.update({text: [] for _, text in still_selling(items, items)})


def _check_id(item: FileCell, first_lines: dict[str, int], retyped: dict[str, str]) -> None:
    if not ITEM_ID.fullmatch(item.text):
        raise CellError(
            item,
            f"{item.text[:80]!r} must be 1 to 64 ASCII letters, digits, dots, dashes or"
            " underscores, starting with a letter or digit",
        )
    item = item.holding(retyped.get(item.text, item.text))
    if (first := first_lines.setdefault(item.text, item.line)) != item.line:
        raise DuplicateError(item, first)


def _retyped(drafts: list[Draft], options: ReadOptions, report: ItemFile) -> dict[str, str]:
    """Map the ids of the rows that repeat a name in another typography to the first row's id. Two
    items that the store already has stay distinct."""
    firsts: dict[str, str] = {}
    pairs = {}
    for item in (draft.item.text for draft in drafts if report.names):
        first = firsts.setdefault(comparable(report.names.get(item, item)), item)
        if first != item and (has_hash(first) or has_hash(item)):
            pairs[item] = first
    stored = {each.item for each in options.stored_items()} if pairs else set()
    return {item: first for item, first in pairs.items() if not {item, first} <= stored}


def _price(draft: Draft, options: ReadOptions, mark: str, report: ItemFile) -> int:
    decimals = options.price_decimals
    try:
        return prices.charged(draft, mark, decimals)
    except CellError as error:
        # Retry with rounding. If the error was not about excess decimal places, this raises too.
        rounded = prices.charged(draft, mark, decimals, rounds=True)
        if not options.round_prices:
            cause = f"{error.cell.text!r} {price_rule(decimals)}; --round-prices rounds it"
            raise CellError(error.cell, cause) from None
    report.warnings["the price is rounded"].append(draft.item.line)
    return rounded


def _attributes(
    draft: Draft, mark: str, options: ReadOptions, *, has_stock: bool
) -> ItemAttributes | None:
    values: dict[str, Any] = {}
    for each, cell in draft.attributes:
        if (text := cell.text.strip()).lower() in NO_VALUE:
            continue
        if each.name == "capacity":
            values[each.name] = capacity_of(cell, mark)
            if values[each.name] == NO_OWN_LIMIT and not (options.is_import or "uses" in values):
                raise CellError(cell, f"{text!r} needs `uses`, or nothing limits the item")
            continue
        try:
            if each.name in WINDOW:
                is_end = each.name == "sale_ends_at"
                text = times.with_offset(text, options.time_zone, is_end=is_end)
            if (value := each.kind.parse(text)) != each.default:
                values[each.name] = value
        except ValueError as error:
            raise CellError(cell, f"{cell.text[:40]!r} {error}") from None
    if "uses" in values and not has_stock and not draft.shares_number:
        values.setdefault("capacity", NO_OWN_LIMIT)
    return ItemAttributes(**values) if values else None


def _source(draft: Draft, options: ReadOptions, mark: str, report: ItemFile) -> ItemSource:
    """Record which fields a row specifies, so that an import leaves the others unchanged."""
    # A title that was only copied from the id's cell does not count as given. Init lines always
    # have a title field, and leave `report.columns` empty.
    in_title_column = not report.columns or draft.title.column == report.columns.get("title")
    given = {
        "title": in_title_column and draft.title != draft.item,
        "topic": draft.topic.text,
        "price": draft.price.text,
        "stock": options.stock is not None or draft.stock.text.strip() or draft.sold_out,
        "on_sale": draft.on_sale.text.strip(),
        "limit_per_customer": draft.limit_per_customer.column,
    }
    # An empty cell clears an attribute that has an empty value, such as a sale time. It leaves
    # other attributes, such as a boolean or the capacity, unchanged.
    for each, cell in draft.attributes:
        given[each.name] = each.kind.empty is not None or cell.text.strip().lower() not in NO_VALUE
    has_held = options.stock is None and amounts.readings(draft.held.text)
    return ItemSource(
        draft.item.line,
        tuple(filter(given.get, given)),
        amounts.stock_of(draft.held, mark) if has_held else 0,
        ids_of(draft.other_names),
    )


def _text(cell: FileCell, longest: int) -> str:
    if not is_text(cell.text, longest):
        raise CellError(cell, f"must be 1 to {longest} characters, {RULE}")
    return cell.text
