"""Parses prices and quantities as spreadsheets format them.

A number has up to two possible values, or "readings", because the decimal mark may be a period or a
comma. `1,299.00` and `9,50` have one reading each. `1,299` has two (1299 and 1.299), and is
accepted only if the file's other numbers or the user determine the decimal mark.
"""

import re
from collections.abc import Iterable
from decimal import ROUND_HALF_UP, Decimal
from typing import Final

from emporium.core.contracts.messages.catalog_requests import MOST_STOCK
from emporium.core.contracts.rules.price_decimals import DEFAULT_DECIMALS, MAX_DECIMALS, price_rule
from emporium.editions.item_files.draft import FileCell
from emporium.editions.item_files.drafts import CellError
from emporium.editions.money import LARGEST_CENTS, text_as_cents

# Only known currencies are accepted, so that "12 k", "50 ct" and "3 pcs" are not read as prices.
_CODES: Final = (
    "AED ARS AUD BGN BRL CAD CHF CLP CNY COP CZK DKK EGP EUR GBP HKD HUF IDR ILS INR ISK JPY KES"
    " KRW MXN MYR NGN NOK NZD PHP PKR PLN RON RUB SAR SEK SGD THB TRY TWD UAH USD VND ZAR"
    " euro kr zł Kč Ft Fr Rs Rp RM lei".split()
)
CURRENCY: Final = (
    rf"(?i:(?<![a-z])(?:[a-z]{{0,2}}\$|(?:{'|'.join(_CODES)})(?![a-z])\.?)"
    r"|[£¥￥฿円元\u20a0-\u20c0])"
)
# The other ISO 4217 codes are recognized only in capitals, because many are also words (ALL, TOP).
# CUP and KGS are omitted, because they usually mean cups and kilograms.
RARE_CODES: Final = "|".join(
    "AFN ALL AMD ANG AOA AWG AZN BAM BBD BDT BHD BIF BMD BND BOB BSD BTN BWP BYN BZD CDF CRC CVE"
    " DJF DOP DZD ERN ETB FJD FKP GEL GHS GIP GMD GNF GTQ GYD HNL HTG IQD IRR JMD JOD KHR KMF KPW"
    " KWD KYD KZT LAK LBP LKR LRD LSL LYD MAD MDL MGA MKD MMK MNT MOP MRU MUR MVR MWK MZN NAD NIO"
    " NPR OMR PAB PEN PGK PYG QAR RSD RWF SBD SCR SDG SHP SLE SOS SRD SSP STN SYP SZL TJS TMT TND"
    " TOP TTD TZS UGX UYU UZS VES VUV WST XAF XCD XCG XOF XPF YER ZMW ZWG".split()
)
AROUND: Final = re.compile(rf"^(?:{CURRENCY}|{RARE_CODES})|(?:{CURRENCY}|{RARE_CODES})$")
_UNIT: Final = re.compile(r"([^\W\d]{1,4})\.? ?[0-9][0-9.,]*|[0-9][0-9.,]* ?([^\W\d]{1,4})\.?")
# A fast path for the simple format that nearly all numbers have. Skipping `readings` for them loads
# a large catalog several times faster.
_PLAIN_PRICE: Final = re.compile(r"[0-9]{1,6}(?:\.[0-9]{1,2})?")
_PLAIN_STOCK: Final = re.compile(r"[0-9]{1,9}")
# After these currency signs, as in "$1,299", the comma is always a thousands separator.
_ENGLISH: Final = re.compile(r"(?:US)?[$£¥￥] ?[1-9][0-9]{0,2},[0-9]{3}")
_DIGIT: Final = re.compile("[0-9]")
_MAX_LENGTH: Final = 40
# The tolerance for floating-point error, in minor units: 19.990000000000002 is read as 19.99.
_FLOAT_NOISE: Final = Decimal("1e-6")


def _pattern(mark: str, other: str) -> re.Pattern[str]:
    separator = rf"[{other}'\u2019 \u00a0\u2009\u202f]"
    grouped = (
        rf"[1-9]\d{{0,2}}(?:{separator}\d{{3}})+|[1-9]\d?(?:{separator}\d\d)+{separator}\d{{3}}"
    )
    return re.compile(
        rf"\+?(?=.*\d)(\d*|{grouped})(?:[{mark}](\d*)|[{mark}][\u2013\u2014-]-?)?", re.ASCII
    )


_PATTERNS: Final = {".": _pattern(".", ","), ",": _pattern(",", ".")}


def readings(text: str) -> dict[str, Decimal]:
    """Parse a number, ignoring its currency. Returns its value for each decimal mark ("." or ",")
    with which it is valid, so the result is empty if `text` is not a number."""
    if len(text) > _MAX_LENGTH or not _DIGIT.search(text):
        return {}
    number = AROUND.sub("", text.strip()).strip()
    return {
        mark: Decimal(f"0{re.sub('[^0-9]', '', match[1])}.{match[2] or 0}")
        for mark, pattern in _PATTERNS.items()
        if (match := pattern.fullmatch(number)) and not (mark == "," and _ENGLISH.fullmatch(text))
    }


def decimal_mark(texts: Iterable[str]) -> str:
    """Return the decimal mark that all unambiguous numbers in `texts` use, or an empty string if
    there are no such numbers or they disagree."""
    marks = {next(iter(found)) for found in map(readings, set(texts)) if len(found) == 1}
    return marks.pop() if len(marks) == 1 else ""


def could_be_one_number(left: str, right: str, places: int) -> bool:
    """Whether two adjacent values could be a number of at most `places` decimal places, split at
    an unquoted comma."""
    if not left or not (right[:1].isdigit() or right.startswith("-")):
        return False
    found = readings(f"{left},{right}")
    return any(_is_integer(value.scaleb(places)) for value in found.values())


def price_of(
    cell: FileCell, mark: str, decimals: int = DEFAULT_DECIMALS, *, rounds: bool = False
) -> int:
    """Parse a price into minor units. `mark` is the file's decimal mark, or empty if it is unknown.
    Raises CellError."""
    if decimals == DEFAULT_DECIMALS and _PLAIN_PRICE.fullmatch(cell.text):
        return text_as_cents(cell.text)
    if cell.text.lower() == "free":
        return 0
    values = _candidates(cell, mark)
    if len(values) > 1 and not decimals:
        # In a currency without decimal places, 12,000 and 12.000 both mean twelve thousand.
        values = {max(values)}
    elif len(values) > 1 and decimals == MAX_DECIMALS and "." in cell.text:
        # With three decimal places, the store's own export writes 1.25 dinars as 1.250.
        values = {min(values)}
    cents = _only(cell, values).scaleb(decimals)
    if rounds:
        cents = (cents + _FLOAT_NOISE).to_integral_value(ROUND_HALF_UP)
    if not _is_integer(cents) or not 0 <= cents <= LARGEST_CENTS:
        unit = None if readings(cell.text) else _UNIT.fullmatch(cell.text)
        raise CellError(
            cell,
            f"{cell.text[:40]!r} {price_rule(decimals)}"
            + (f"; {unit[1] or unit[2]!r} is not a known currency" if unit else ""),
        )
    return round(cents)


def stock_of(cell: FileCell, mark: str) -> int:
    """Parse a number of units. `mark` is the file's decimal mark, if known. Raises CellError."""
    if _PLAIN_STOCK.fullmatch(cell.text):
        return int(cell.text)
    stock = _only(cell, set(filter(_is_integer, _candidates(cell, mark))))
    if not 0 <= stock <= MOST_STOCK or AROUND.search(cell.text):
        raise CellError(cell, f"{cell.text[:40]!r} must be an integer from 0 to {MOST_STOCK}")
    return round(stock)


def _candidates(cell: FileCell, mark: str) -> set[Decimal]:
    found = readings(cell.text)
    return {found[mark]} if mark in found else set(found.values())


def _only(cell: FileCell, values: set[Decimal]) -> Decimal:
    """Return the single possible value of `cell`. If `values` is empty, return -1, which fails the
    caller's range check. Raises CellError if there are two values."""
    if len(values) > 1:
        small, large = (f"{value.normalize():f}" for value in sorted(values))
        raise CellError(
            cell,
            f"{cell.text!r} is ambiguous: it could be {large} or {small}; write it without a"
            " thousands separator or a third decimal place, or use --decimal-mark",
        )
    return next(iter(values), Decimal(-1))


def _is_integer(value: Decimal) -> bool:
    return abs(value - round(value)) < _FLOAT_NOISE
