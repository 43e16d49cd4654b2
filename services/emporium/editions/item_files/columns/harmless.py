"""Decides which unused columns are known to hold no rule, price or stock that would be lost.

Every other unused column stops the file, so a name that is missing here costs the user an option,
while a name that is wrongly here loses a rule. Names are matched whole, as `key_of` writes them. A
pattern `key=value` matches a column only if all its filled cells have that value.
"""

import re
from typing import Final

from emporium.editions.item_files.columns.column_names import is_reduction, price_role, words_of
from emporium.editions.item_files.columns.columns import LOCAL_STOCK, fields_in, key_of
from emporium.editions.item_files.columns.rule_columns import NO_VALUE
from emporium.editions.item_files.columns.stock_columns import COUNTED, LINE_TOTAL
from emporium.editions.item_files.formats.sheet import Sheet
from emporium.editions.item_files.values.amounts import readings
from emporium.editions.item_files.values.prices import is_money

_DESCRIPTIVE: Final = re.compile(
    r"(product|item|variant)?("
    # Text and pictures
    r"(short|long|full|seo|meta)?(description|title)|subtitle|name|body(html)?|summary"
    r"|tags?|keywords|beschreibung|(main|additional)?(image|photo|picture|thumbnail)s?"
    r"(src|urls?|link|position|alttext)?\d*|url|link|permalink|slug|(url)?handle"
    # Identifiers and classes
    r"|id|sku|code|barcodes?|ean(13)?|upc|gtin|isbn(10|13)?|mpn|parent(sku|id)?|groupid|line|pos(ition)?"
    r"|sortorder|type|(sub)?categor(y|ies)|collections?|genre|department"
    # Origin and physical properties
    r"|brands?|(vendor|supplier|manufacturer)(name|code|sku)?|author|artist|publisher|language"
    r"|pages|year|published=\d{4}|(created|updated|modified)(at|on)?|countryoforigin|grams"
    r"|(weight|length|width|height|depth)(unit|in)?([mck]?[gm]|grams|lbs?|oz)?|dimensions|size"
    r"|volume|duration|format"
    r"|colou?r|material|condition|option\d?name\d?|shelf|bin|aisle|currency(code)?"
    # Accounting and purchasing
    r"|(tax|vat)(able|rate|code|class|status)?|reorder(point|level)|stockvalue"
    # The period of a discount. The discount's own column is either read or stops the file.
    r"|(date)?(saleprice|specialprice|discount)(from|to|starts?|ends?)(date)?(yyyymmdd)?"
    r")"
)
# A store never takes backorders, so ignoring a shop's backorder policy cannot oversell.
_SHOPIFY: Final = re.compile(
    r"option\dlinkedto|giftcard|googleshopping\w+|chargetax|packedproduct\w+|included\w+=true"
    r"|(variant)?(weight(unit|value)\w*|inventory(tracker|policy)|fulfillmentservice"
    r"|requiresshipping)|continuesellingwhenoutofstock|unitprice(total|base)measure(unit)?"
    r"|\w+productmetafieldsshopify\w+"
)
_WOOCOMMERCE: Final = re.compile(
    r"isfeatured|lowstockamount|gtinupceanorisbn|allowcustomerreviews|purchasenote|shippingclass"
    r"|download(limit|expirydays|\d\w+)|groupedproducts|upsells|crosssells|externalurl|buttontext"
    r"|attribute\d\w+|visibilityincatalog(ue)?|backordersallowed|(soldindividually|meta\w+)=(0|no)"
)
_SQUARE: Final = re.compile(
    r"token|referencehandle|customerfacingname|reportingcategory|socialmedialink\w+|calories"
    r"|(shipping|selfserveordering|delivery|pickup)enabled|containsalcohol|stockable|enabled\w+=y"
    r"|unitandprecision|skipdetailscreeninpos|autoadditemtocheck|preselectfirstvariation"
    r"|defaultvendor(name|code)|(stockalert|modifierset|tax)\w+"
)
_SHOPS: Final = {"Shopify export": _SHOPIFY, "WooCommerce export": _WOOCOMMERCE}
# A shop's owner and its plugins name these fields freely.
_CUSTOM_FIELD: Final = re.compile(r"^Meta: |\((product|variant)\.metafields\.")
_MAY_BE_RULE: Final = re.compile(
    r"\b(limit\w*|max\w*|min|minimum|cap|capacity|quota|seats|stock|inventory|qty|quantity"
    r"|availab\w+|pre ?order|release|launch|expir\w+|deadline|from|until|starts?|ends?)\b"
)
_PLACE: Final = re.compile("location|room|warehouse")


def is_harmless(sheet: Sheet, index: int) -> bool:
    """Whether the table can be loaded without this column."""
    name, texts = sheet.header[index], {text.lower() for text in sheet.distinct(index)}
    if texts <= NO_VALUE or _is_known(sheet, key_of(name), texts):
        return True
    if not (index or key_of(name)):  # row numbers, under "#" or without a name
        return texts <= {*map(str, range(len(sheet.rows) + 1))} and len(texts) == len(sheet.rows)
    may_be_rule = bool(_MAY_BE_RULE.search(words_of(name)))
    if _CUSTOM_FIELD.search(name):
        return not (may_be_rule or is_money(name) or is_reduction(name))
    if is_money(name) and not may_be_rule:
        return _is_other_price(sheet, index)
    return _is_other_stock(sheet, index) or _belongs_to_stock_list(sheet, name)


def _is_known(sheet: Sheet, key: str, texts: set[str]) -> bool:
    is_square = {"token", "itemname"} <= sheet.keys.keys()
    shop = _SQUARE if is_square else _SHOPS.get(sheet.report.kind)
    return any(
        known.fullmatch(key) or all(known.fullmatch(f"{key}={text}") for text in texts)
        for known in filter(None, (_DESCRIPTIVE, shop))
    )


def _is_other_price(sheet: Sheet, index: int) -> bool:
    """Whether the amounts are not charged, or the user has preferred another regular price."""
    name = sheet.header[index]
    return (
        price_role(name) in {"cost", "reference", "measure"}
        or ("price" in sheet.options.columns and not is_reduction(name))
        or all({*readings(text).values()} == {0} for text in sheet.distinct(index))
        or sheet.options.stock_use == "add"
        or _repeats(sheet, index, "price")
        or _belongs_to_stock_list(sheet, name)
    )


def _is_other_stock(sheet: Sheet, index: int) -> bool:
    """Whether a second stock column agrees with the first, or the user has chosen the stock."""
    name, options = sheet.header[index], sheet.options
    is_stock = "stock" in fields_in([name], {}) and key_of(name) != "capacity"
    if not (is_stock or any(each.fullmatch(words_of(name)) for each in (LOCAL_STOCK, COUNTED))):
        return False
    return (
        "stock" in options.columns or options.stock is not None or _repeats(sheet, index, "stock")
    )


def _belongs_to_stock_list(sheet: Sheet, name: str) -> bool:
    """Counts and deliveries list what the goods are worth, and where they are kept."""
    if sheet.options.stock_use and LINE_TOTAL.fullmatch(words_of(name)):
        return True
    return bool(_PLACE.fullmatch(key_of(name))) and sheet.is_stock_list


def _repeats(sheet: Sheet, index: int, field: str) -> bool:
    cells = ((sheet.cell(row, index), sheet.field(row, field)) for row in sheet.rows)
    return all(cell.text in {"", read.text} for cell, read in cells)
