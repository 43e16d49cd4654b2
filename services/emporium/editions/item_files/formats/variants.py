"""Groups the rows of a plain table into products and variants.

A variant is one version of a product, with options such as a size or a colour. Rows belong to one
product if they share a handle (a shop's URL name for the product) or an id, or if one row names the
other as its parent. A row with options but no title belongs to the product above it. A product's
first row is either a parent, which only describes its variants, or the first variant.
"""

import re
from collections import defaultdict
from typing import Final

from emporium.core.contracts.rules.limits import LONGEST_TITLE
from emporium.editions.item_files.columns.column_names import words_of
from emporium.editions.item_files.drafts import CellError
from emporium.editions.item_files.formats.sheet import Sheet, SheetRow

_NUMBER: Final = r"( (\d+|one|two|three))?"
_OPTION: Final = re.compile(
    rf"(product |variant )?(option|attribute){_NUMBER} (values?|value s|choices){_NUMBER}"
    rf"|product option description{_NUMBER}|(variant )?option{_NUMBER}|options"
    r"|(product )?(variant|variation)( (title|name|details|values|options))?"
    r"|(product )?(variant|variation) option (?!.*\b(name|type|id|price|sku)\b).+"
)
_ATTRIBUTE: Final = re.compile(
    r"\b(size|colou?r|material|style|pattern|flavou?r|scent|finish|format|edition|condition|gender"
    r"|variant attribute|größe|farbe|taille|couleur|talla)\b"
)
_SIZE_OR_COLOR: Final = ("size", "color", "colour")
_GROUP: Final = (
    "handle urlhandle handleid producthandle itemgroupid productinternalid productid".split()
)
_PARENT: Final = ("parent", "parentsku", "parentid")
_KIND: Final = ("fieldtype", "rowtype", "itemtype", "item", "type", "producttype")
_VARIANT_KINDS: Final = frozenset("variant variation sku productvariation".split())
_PARENT_KINDS: Final = frozenset("configurable variable grouped".split())
_NO_ITEM_KINDS: Final = frozenset("image media video rule productoption category".split())
_KINDS: Final = _VARIANT_KINDS | _PARENT_KINDS | _NO_ITEM_KINDS | {"product"}
_DEFAULTS: Final = frozenset({"", "regular", "default", "default title", "default variant"})
_NAMED_VALUE: Final = re.compile(r"Value=(.*?)(?=Type=|\||$)")
_SWATCH: Final = re.compile(r"^(#[0-9A-Fa-f]{3,8}|(?i:rgb)\(.*?\)|[a-z]+(?=:[A-Z])):")


class Variants:
    """The rows of a table, grouped into products."""

    def __init__(self, sheet: Sheet, rows: list[SheetRow]) -> None:
        self._sheet = sheet
        names = {at: words_of(sheet.header[at]) for at in sheet.unused()}
        self._options = [at for at, name in names.items() if _OPTION.fullmatch(name)]
        others = sorted(names.keys() - self._options)
        self._attributes = [at for at in others if _ATTRIBUTE.search(names[at])]
        self._kind = next(filter(self._holds_kinds, map(sheet.keys.get, _KIND)), None)
        self._group = next((sheet.keys[key] for key in _GROUP if key in sheet.keys), None)
        self._products: dict[int, SheetRow] = {}
        self._parents: set[int] = set()
        keys = sheet.keys.keys() & {*_GROUP, *_PARENT, *_SIZE_OR_COLOR}
        if keys or self._options or self._kind is not None:
            self._find_products(rows)
        # The search above marked the columns that it read as used. Keep that mark only for columns
        # that classify rows, link them or extend titles, so that the others are reported as unused.
        sheet.used -= {sheet.keys[key] for key in keys} - {*sheet.fields.values()}
        links = (self._group, *map(sheet.keys.get, _PARENT)) if self._products else ()
        options = self._options if "title" in sheet.fields else ()
        sheet.used.update(at for at in (self._kind, *links, *options) if at is not None)

    def _holds_kinds(self, index: int | None) -> bool:
        if index is None:
            return False
        kinds = {words_of(text).replace(" ", "") for text in self._sheet.distinct(index)[:100]}
        return "simple" in kinds or ("product" in kinds and kinds <= _KINDS)

    def _kind_of(self, row: SheetRow) -> str:
        return re.sub("[ _]", "", self._sheet.cell(row, self._kind).text.lower())

    def _is_typed(self, row: SheetRow) -> bool:
        return self._kind is not None and self._kind_of(row) in _VARIANT_KINDS

    def _has_options(self, row: SheetRow) -> bool:
        return bool(self.options(row)) or any(
            self._sheet.column(row, key).text for key in _SIZE_OR_COLOR
        )

    def _find_products(self, rows: list[SheetRow]) -> None:
        sheet = self._sheet
        titled = [row for row in rows if sheet.field(row, "title").text and not self._is_typed(row)]
        by_group = {sheet.cell(row, self._group).text: row for row in reversed(titled)}
        by_id = {sheet.field(row, "id").text: row for row in reversed(titled)}
        by_group.pop("", None)
        by_id.pop("", None)
        variants: dict[int, list[SheetRow]] = defaultdict(list)
        above = None
        for row in rows:
            has_title = sheet.field(row, "title").text and not self._is_typed(row)
            is_variant = self._is_typed(row) or (
                self.options(row) if has_title else self._has_options(row)
            )
            product = by_id.get(sheet.column(row, *_PARENT).text)
            if product is None and (is_variant or not has_title):
                product = by_group.get(sheet.cell(row, self._group).text)
            if product is None and is_variant:
                product = by_id.get(sheet.field(row, "id").text)
            if is_variant and not has_title:
                product = product or above
            elif has_title:
                above = row
            if product is not None and product is not row:
                self._products[row.line] = product
                if is_variant or sheet.column(row, *_PARENT).text:
                    variants[product.line].append(row)
        self._parents = {
            row.line
            for row in titled
            if variants[row.line] and self._describes(row, variants[row.line])
        }

    def _describes(self, row: SheetRow, variants: list[SheetRow]) -> bool:
        """Whether `row` is only the parent of `variants`, rather than a variant itself."""
        sheet = self._sheet
        if self._kind_of(row) in {"product", *_PARENT_KINDS}:
            return True
        if self._has_options(row):
            return False
        has_list = any(";" in sheet.cell(row, at).text for at in self._options)
        has_price = sheet.field(row, "price").text
        prices = any(sheet.field(each, "price").text for each in variants)
        return has_list or bool(has_price) != prices

    def product(self, row: SheetRow) -> SheetRow:
        """Return the first row of the product to which `row` belongs."""
        return self._products.get(row.line, row)

    def is_parent(self, row: SheetRow) -> bool:
        """Whether the row only describes other rows."""
        return row.line in self._parents or (
            self._kind is not None and self._kind_of(row) in _PARENT_KINDS
        )

    def cause_to_skip(self, row: SheetRow) -> str:
        """Why the row is not an item; empty if it is one."""
        if self.is_parent(row):
            return "parent product"
        kind = "" if self._kind is None else self._kind_of(row)
        if kind in _NO_ITEM_KINDS and (kind == "rule" or not self._sheet.field(row, "price").text):
            if kind == "rule":
                cause = "a rule could change a price; apply it to the prices, and delete the row"
                error = CellError(self._sheet.cell(row, self._kind), cause)
                self._sheet.report.invalid[row.line] = error
            return f"{self._sheet.cell(row, self._kind).text.lower()} row"
        if self.product(row) is row or self._has_options(row):
            return ""
        fields = ("id", "title", "price", "stock")
        return "" if any(self._sheet.field(row, each).text for each in fields) else "image row"

    def options(self, row: SheetRow) -> list[str]:
        """The values of the row's option columns. A cell that lists all of a product's choices,
        such as "S;M;L", is ignored."""
        found: list[str] = []
        for index in self._options:
            text = self._sheet.cell(row, index).text
            if text.lower() not in _DEFAULTS and ";" not in text:
                values = _NAMED_VALUE.findall(text) or _SWATCH.sub("", text).split("|")
                found += [value.partition(":#")[0].strip() for value in values]
        return list(filter(None, found))

    def title(self, row: SheetRow, own: str) -> str:
        """Build an item's title from the row's `own` title or its product's title, followed by its
        options, as in "Shirt - M / Red"."""
        product, options = self.product(row), self.options(row)
        inherited = "" if product is row else self._sheet.field(product, "title").text
        if own and inherited and self._is_typed(row) and inherited not in own:
            return with_options(inherited, [own, *options])
        return with_options(own or inherited, options) if own or inherited else ""

    def attributes(self, row: SheetRow) -> list[str]:
        """The row's values in columns such as `Size`, which can tell variants apart."""
        return [self._sheet.cell(row, index).text for index in self._attributes]

    def differences(self, rows: list[SheetRow]) -> list[list[str]]:
        """Each row's values in the attribute columns, such as `Size`, in which the rows differ."""
        cell = self._sheet.cell
        differ = [at for at in self._attributes if len({cell(row, at).text for row in rows}) > 1]
        self._sheet.used.update(differ)
        return [[text for at in differ if (text := cell(row, at).text)] for row in rows]


def _spaced(text: str) -> str:
    return re.sub(r"[ ,/()-]+", " ", f" {text} ")


def with_options(title: str, options: list[str]) -> str:
    """Append to `title` the option values that it does not mention yet."""
    added: list[str] = []
    for option in options:
        if len(text := " ".join([title, *added])) > LONGEST_TITLE:
            break  # the title is invalid already
        if _spaced(option) not in _spaced(text):
            added.append(option)
    return f"{title} - {' / '.join(added)}" if added else title
