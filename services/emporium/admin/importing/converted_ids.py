"""Recognizes the ids that a spreadsheet has converted, such as 17 for 0017 or 1-Mar for MAR1,
and those that were retyped, such as ts_red for TS-RED."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from decimal import Decimal
from itertools import combinations
from typing import Final

from emporium.client.catalog import ReadItem
from emporium.core.contracts.rules.spreadsheet import MONTHS, is_converted
from emporium.editions.item_files.values.ids import ids_of

_NUMBER: Final = re.compile(r"\d+(?:\.\d*)?(?:e-?\d{1,2})?", re.IGNORECASE)
_MONTHS: Final = "jan feb mar apr may jun jul aug sep oct nov dec".split()
_DATE_PART: Final = re.compile(rf"\d+|{MONTHS}")
_CENTURY: Final = re.compile(r"(?<!\d)(?:19|20)(?=\d\d(?!\d))")
_SAVED_DATE: Final = re.compile(
    # The id that the importer derives from a date such as 01/02/26.
    r"(?P<derived>\d+-\d+-\d+)-[0-9a-f]{10}"
    r"|\d{4}-[01]\d-[0-3]\d|[0-3]\d[.-][0-3]\d[.-](?:\d\d){1,2}"
    rf"|\d+-(?:{MONTHS})(?:-\d+)?|(?:{MONTHS})-\d+",
    re.IGNORECASE,
)
_INSIGNIFICANT: Final = re.compile(r"^0+(?=\d+$)|(?<!\d)[._-]|[._-](?!\d)")
_DIGITS: Final = 15  # significant digits that a spreadsheet keeps


class ConvertedIds:
    """Matches a file's unknown ids with the store's items that the file does not list."""

    def __init__(self, unlisted: Iterable[ReadItem]) -> None:
        self._numbers: dict[str, str] = {}
        self._dates: dict[tuple[int, ...], list[ReadItem]] = defaultdict(list)
        self._spellings: dict[str, str] = {}
        for each in unlisted:
            self._spellings[_spelling(each.item)] = each.item
            if is_converted(each.item):
                self._numbers |= dict.fromkeys(_saved_forms(each.item), each.item)
                self._dates[_date_parts(each.item)].append(each)

    def original(self, new_id: str, title: str) -> str:
        """The stored id that `new_id` was converted from, or an empty string.

        Dates are matched by their day, month and year. That is weak evidence, so the row's `title`
        must match too, if it has one.
        """
        if found := self._numbers.get(new_id) or self._spellings.get(_spelling(new_id)):
            return found
        if not (date := _SAVED_DATE.fullmatch(new_id)):
            return ""
        parts = _date_parts(date["derived"] or new_id)
        for key in (parts, *combinations(parts, 2)):  # a spreadsheet adds the year or the day
            for each in self._dates.get(key, ()):
                if not title or each.title.strip() in {title, each.item}:
                    return each.item
        return ""


def _spelling(item: str) -> str:
    """The id without case, leading zeros and separators, except for those between digits."""
    return _INSIGNIFICANT.sub("", item.lower())


def _saved_forms(item: str) -> Iterator[str]:
    if item.isalpha():
        yield item.upper()
    elif _NUMBER.fullmatch(item):
        number = f"{Decimal(item).normalize():f}"
        yield from ids_of((number, number.replace(".", ",")))
        if item.isdigit():
            yield number[:_DIGITS].ljust(len(number), "0")
    if re.fullmatch(r"\d+(?:\.\d{3})+", item):  # some locales read the dot as a thousands separator
        yield item.replace(".", "")


def _date_parts(text: str) -> tuple[int, ...]:
    """The numbers of the day, month and year, without the century, in ascending order."""
    parts = _DATE_PART.findall(_CENTURY.sub("", text.lower()))
    numbers = (int(each) if each.isdigit() else _MONTHS.index(each[:3]) + 1 for each in parts)
    return tuple(sorted(numbers))
