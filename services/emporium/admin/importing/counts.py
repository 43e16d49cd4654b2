"""Prevents an import from duplicating items, or from taking part of a count for its total."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Final

from emporium.admin.importing.converted_ids import ConvertedIds
from emporium.client.catalog import ReadItem
from emporium.core.contracts.rules.text import in_a_line
from emporium.core.ledger.item_export import RECORD_COLUMN, by_hash, parse_record
from emporium.editions.item_files import invalid_rows
from emporium.editions.item_files.draft import FileCell
from emporium.editions.item_files.drafts import CellError, ItemFile
from emporium.editions.item_files.values.quantities import repeated_lines
from emporium.editions.item_files.values.typography import comparable
from emporium.local.errors import LocalError

NO_ID_COLUMN: Final = "if a column has the store's ids, pass --column id=NAME"
_RENAMED: Final = (
    "the row was exported as {}, and an id cannot change to {}; restore the id, formatted as text;"
    f" to add an item, also keep the original row, or empty the cell `{RECORD_COLUMN}`"
)


def reviewed(
    file: ItemFile,
    ids: Sequence[str],
    stored: Mapping[str, ReadItem],
    warnings: dict[str, list[int]],
    *,
    doubts: Mapping[str, str],
    set_stock: bool,
    skip_invalid: bool,
) -> tuple[ItemFile, list[str]]:
    """Remove the rows and values that must not be imported, and report them in `file.invalid` and
    `warnings`. `doubts` is the result of `adopt_stored_ids`. Returns the filtered file, and the
    item id of each remaining row. Raises LocalError."""
    split = repeated_lines(file)
    unknown = UnknownIds([*ids, *file.inactive], stored, doubts)
    no_price = "a new item needs a selling price" if "id" in file.columns else NO_ID_COLUMN
    items, sources, causes = {}, [], _unclear_closures(file, ids, stored, doubts)
    for name, item, source in zip(ids, file.items, file.sources, strict=True):
        line, given = source.line, list(source.given)
        if name not in stored:
            title = item.title if "title" in given else ""
            record = parse_record(file.exported[line].record or "") if file.exported else None
            meant = unknown.original(name, title)
            if set_stock and "id" not in file.columns:
                meant = meant or unknown.namesake(item.title)
            if record and (former := record.owner(unknown.by_hash)):
                causes[line] = _RENAMED.format(former, name)
            elif meant:
                causes[line] = _duplicates(name, meant)
            elif "price" not in given and ("capacity" not in given or item.on_sale):
                causes[line] = unknown.cause(name, item.title, no_price)
        elif set_stock and line in split and "stock" in given:
            given.remove("stock")
            cause = "has several rows, so its stock is kept; put the total in one row"
            if "price" in given:
                warnings[f"the item {cause}"].append(line)
            else:
                causes[line] = f"{name} {cause}"
        if line not in causes:
            items[name] = item
            sources.append(source._replace(given=tuple(given)))
    reject(file, causes, skip_invalid=skip_invalid)
    return replace(file, items=tuple(items.values()), sources=sources), [*items]


def _unclear_closures(
    file: ItemFile, ids: Sequence[str], stored: Mapping[str, ReadItem], doubts: Mapping[str, str]
) -> dict[int, str]:
    """The errors of the inactive rows that match no item, but may mean an item that is on sale."""
    matched = {line for name, line in file.inactive.items() if name in stored}
    on_sale = {name for name in doubts.values() if stored[name].on_sale}.difference(ids)
    return {
        line: _duplicates(name, doubts[name])
        for name, line in file.inactive.items()
        if doubts.get(name) in on_sale and line not in matched
    }


def reject(file: ItemFile, causes: Mapping[int, str], *, skip_invalid: bool) -> None:
    """Record rows as invalid. `causes` maps their line numbers to error messages. Raises LocalError
    unless `skip_invalid` is set and valid rows remain."""
    file.invalid |= {at: CellError(FileCell("", at, ""), cause) for at, cause in causes.items()}
    valid = sum(each.line not in causes for each in file.sources)
    if causes and not (skip_invalid and valid):
        others = f", or pass --skip-invalid to import the other {valid:,}" if valid else ""
        raise LocalError(
            "\n".join(map(in_a_line, invalid_rows.messages(file.name, file.invalid))),
            f"nothing was written; correct these rows{others}",
        )


class UnknownIds:
    """Finds the item that a row with an unknown id may mean."""

    def __init__(
        self, ids: Sequence[str], stored: Mapping[str, ReadItem], doubts: Mapping[str, str]
    ) -> None:
        has_unknown = any(name not in stored for name in ids)
        unlisted = [stored[name] for name in sorted(stored.keys() - ids)] if has_unknown else []
        self._converted, self._doubts = ConvertedIds(unlisted), doubts
        self._unlisted = unlisted
        self._by_title = {comparable(each.title): each.item for each in unlisted}

    @cached_property
    def by_hash(self) -> dict[str, str]:
        """The ids that the file does not list, for `RowRecord.owner`. Only exports need them."""
        return by_hash(each.item for each in self._unlisted)

    def original(self, name: str, title: str) -> str:
        """The stored id that `name` may have been converted or retyped from, or an empty string."""
        return self._converted.original(name, title) or self._doubts.get(name, "")

    def namesake(self, title: str) -> str:
        """The id of an item with this title that the file does not list, or an empty string."""
        return self._by_title.get(comparable(title), "")

    def cause(self, name: str, title: str, advice: str) -> str:
        """Build the error message for a row with the unknown id `name`. The message suggests a
        stored item that the row may mean, or gives `advice` if there is no such item."""
        if meant := self.original(name, "") or self.namesake(title):
            return _duplicates(name, meant)
        return f"the store has no item {name}; {advice}"


def _duplicates(name: str, meant: str) -> str:
    return (
        f"the store has no item {name}; if the row means {meant}, give it that id, formatted as"
        " text; otherwise, use `emporium add-item`"
    )
