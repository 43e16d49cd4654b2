"""Builds the message that names the columns and sheets that the reader did not use."""

import re
import shlex
from collections.abc import Sequence
from typing import Final

from emporium.core.contracts.rules.text import in_a_line
from emporium.editions.item_files.columns.column_names import is_reduction
from emporium.editions.item_files.columns.columns import key_of, may_mean_limit
from emporium.editions.item_files.columns.lost_rules import UnusedCells
from emporium.editions.item_files.columns.rule_columns import is_stock_list, rule_named
from emporium.editions.item_files.formats.sheet import Sheet

_MAX_NAME: Final = 80
_SIMILAR: Final = {
    **dict.fromkeys(("capacity", "quota"), "capacity"),
    "venue": "uses",
    **dict.fromkeys(("start", "starts", "startdate", "availablefrom"), "sale_starts_at"),
    **dict.fromkeys(("end", "ends", "enddate", "availableuntil"), "sale_ends_at"),
}
# The standard columns of each shop's export that affect neither what is sold nor its price, and so
# need no warning. Names are normalized by `key_of`. A pattern `key=value` matches a column only if
# all its filled cells have that value.
_HARMLESS: Final = {
    "Shopify export": re.compile(
        r"bodyhtml|description|vendor|tags|productcategory|option\d(name|linkedto)|giftcard"
        r"|seo(title|description)|googleshopping\w+|(product|variant)?image(src|url|position|alttext)?"
        r"|(variant)?(grams|weight(unit|value)\w*|inventorytracker|fulfillmentservice|compareatprice"
        r"|requiresshipping|taxable|taxcode|barcode|inventorypolicy=deny)|chargetax|costperitem"
    ),
    "WooCommerce export": re.compile(
        r"isfeatured|(short)?description|tax(status|class)|lowstockamount|gtinupceanorisbn|brands"
        r"|(weight|length|width|height)\w{,3}|allowcustomerreviews|purchasenote|tags|shippingclass"
        r"|images|download(limit|expirydays|\d\w+)|groupedproducts|upsells|crosssells|externalurl"
        r"|buttontext|position|attribute\d\w+|visibilityincatalog=visible"
        r"|(backordersallowed|soldindividually)=0"
    ),
}


class Unused:
    """Collects the unused parts of a file. `others` are the non-empty sheets besides `sheet`."""

    def __init__(self, sheet: str = "", others: Sequence[str] = ()) -> None:
        self._parts: list[str] = []
        self.cells: UnusedCells | None = None
        if others:
            listed = _listed("sheet", [*map(repr, others)])
            self._parts.append(f"{listed}; {sheet!r} was read, and --sheet NAME chooses a sheet")

    def add_columns(self, sheet: Sheet) -> None:
        """Record the table's unused columns. Call this after all its rows have been read."""
        left = {
            at: name
            for at, name in enumerate(sheet.header)
            if at not in sheet.used and any(map(str.strip, sheet.distinct(at)))
        }
        sheet.report.unread_capacity = left.get(sheet.keys.get("capacity", -1), "")
        if left and not is_stock_list(sheet.header, sheet.options):
            self.cells = UnusedCells(sheet, left)
        names = [
            f"{name[:_MAX_NAME] or f'column {at + 1}'!r}{_hint(sheet, at)}"
            for at, name in left.items()
            if not _is_harmless(sheet, at)
        ]
        if count := len(left) - len(names):
            sheet.report.skipped[f"{count} descriptive column{'s' * (count > 1)}"] = []
        if names:
            expected = ("stock",) if sheet.options.stock_use else ("title", "price", "stock")
            missing = " or ".join(each for each in expected if each not in sheet.fields)
            lack = f"; no column was found for the {missing}" if missing else ""
            advice = "pass --column FIELD=NAME to read a column, or --ignore-column NAME"
            self._parts.insert(0, f"{_listed('column', names)}{lack}; {advice}")

    def message(self) -> str:
        """Return a message that lists the unused columns and sheets; empty if there are none."""
        return in_a_line(f"not used: {'. Also '.join(self._parts)}") if self._parts else ""


def _listed(noun: str, names: list[str]) -> str:
    return f"{noun}{'s' * (len(names) > 1)} {', '.join(names)}"


def _is_harmless(sheet: Sheet, index: int) -> bool:
    known, key = _HARMLESS.get(sheet.report.kind), key_of(sheet.header[index])
    return known is not None and (
        bool(known.fullmatch(key))
        or all(known.fullmatch(f"{key}={text}") for text in sheet.distinct(index))
    )


def _hint(sheet: Sheet, index: int) -> str:
    """Suggest the option that would read an unused column, judging by its name."""
    name = sheet.header[index]
    if sheet.options.stock_use == "add":
        # `--add-stock` changes only the stock, so there is no other field to suggest.
        return ""
    similar = "limit_per_customer" if may_mean_limit(name) else _SIMILAR.get(key_of(name))
    field = rule_named(name) or similar
    is_open = field and field not in sheet.fields
    options = [f"--column {field}={shlex.quote(name)}"] if is_open else []
    if is_reduction(name) and not sheet.options.apply_discounts:
        options.append("--apply-discounts")
    return f" (see {' or '.join(options)})" if options and 0 < len(name) <= _MAX_NAME else ""
