"""Compares the currencies that a file names with each other, and with the store's."""

import re
from collections.abc import Iterator, Sequence
from typing import Final

from emporium.core.contracts.rules.price_decimals import DEFAULT_DECIMALS
from emporium.editions.item_files.draft import Draft, FileCell
from emporium.editions.item_files.drafts import CellError
from emporium.editions.item_files.options import ReadOptions
from emporium.editions.item_files.values.amounts import AROUND, CURRENCY, RARE_CODES

_DECIMALS: Final = {  # the currencies that do not have 2 decimal places in ISO 4217
    **dict.fromkeys("BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX VND VUV XAF XOF XPF".split(), 0),
    **dict.fromkeys("BHD IQD JOD KWD LYD OMR TND".split(), 3),
}
# Each sign is followed by the codes that it can mean, the most common first.
_SIGNS: Final = {
    sign: codes
    for sign, *codes in map(
        str.split,
        "$ USD CAD AUD NZD SGD HKD MXN TWD ARS CLP COP UYU DOP BBD BMD BND BSD BZD CVE FJD GYD JMD"
        " KYD LRD MOP NAD NIO SBD SRD TOP TTD WST XCD, R$ BRL, NT$ TWD, C$ CAD NIO, € EUR,"
        " EURO EUR, £ GBP EGP FKP GIP LBP SHP SSP SYP, ¥ JPY CNY, ￥ JPY CNY, 円 JPY,"
        " 元 CNY TWD HKD, KR SEK DKK NOK ISK, FR CHF BIF CDF DJF GNF KMF RWF XAF XOF XPF, ₹ INR,"
        " RS INR LKR MUR NPR PKR SCR, ₨ INR LKR MUR NPR PKR SCR, ZŁ PLN, KČ CZK, FT HUF, RP IDR,"
        " RM MYR, LEI RON MDL, R ZAR, ฿ THB, ₩ KRW KPW, ₫ VND, ₲ PYG, ₽ RUB, ₺ TRY, ₴ UAH, ₪ ILS,"
        " ₦ NGN, ₱ PHP, ₸ KZT, ₡ CRC, ₵ GHS, ₮ MNT, ₭ LAK, ₼ AZN, ₾ GEL".split(","),
    )
}
# In a column's name, FR is a country, ft is a unit, and RP is a retail price.
_NAME: Final = re.compile(rf"(?!FR|ft|RP){CURRENCY}|(?<![A-Za-z])(?:{RARE_CODES})(?![A-Za-z])")
_CENTS: Final = re.compile(r"[.,][0-9]{1,2}(?![0-9])")


def check(drafts: Sequence[Draft], options: ReadOptions) -> str:
    """Raise CellError unless one currency fits the store and every name in the file. Returns a
    warning if a name is unknown, or if that currency usually has other decimal places than the
    store, and otherwise an empty string."""
    sign, store_codes = options.currency, _codes(options.currency)
    codes, source = store_codes, f"the store's currency, {sign}"
    firsts: dict[tuple[str, str], tuple[str, str]] = {}
    name = doubt = ""
    for place, name, cell in _names(drafts, options):
        own, here = _codes(name), f"{name} on line {cell.line}"
        # Beside $5 in the same column, C$5 is another dollar.
        usual = own[0] if own else name.upper()
        first, where = firsts.setdefault((place, cell.column), (usual, here))
        shared = [each for each in codes if each in own] if codes and own else codes or own
        if first != usual or (codes and not shared):
            cause = f"{name} is not {source if first == usual else where}; a store has one currency"
            rename = "; if that is no currency, rename the column" if place == "header" else ""
            raise CellError(cell, cause + rename)
        codes, source = shared, source if shared == codes else here
        if sign and not (doubt or (own and store_codes)) and name.upper() != sign.upper():
            doubt = f"{here} may not be the store's currency, {sign}; no price is converted"
    if "CNY" in codes and any(_CENTS.search(each.price.text) for each in drafts):
        codes = ["CNY"]  # yen share its sign, but have no decimal places
    decimals = options.price_decimals
    if not (name and codes) or (places := _DECIMALS.get(codes[0], DEFAULT_DECIMALS)) == decimals:
        return doubt
    return (
        f"prices in {codes[0]} usually have {places} decimal places, but the store has {decimals},"
        f" so the API states a price of 5 as {5 * 10**decimals}; create the store with"
        f" --price-decimals {places} (EMPORIUM_PRICE_DECIMALS)"
    )


def _codes(name: str) -> list[str]:
    """The ISO 4217 codes that a sign or code can mean. An unknown name has none."""
    name = name.upper().rstrip(".")
    if "$" in name and name not in _SIGNS:
        dollars = _SIGNS["$"]
        return [each for each in dollars if each.startswith(name.strip("$"))] or dollars
    return _SIGNS.get(name) or ([name] if _NAME.fullmatch(name) and name.isascii() else [])


def _names(drafts: Sequence[Draft], options: ReadOptions) -> Iterator[tuple[str, str, FileCell]]:
    """Yield the place, the name and the first cell of each currency that a charged price has."""
    seen = set()
    for draft in (each for each in drafts if each.price.text):
        for cell in (draft.price, *(cell for _, cell in draft.adjustments)):
            if (key := (cell.text, cell.column, draft.currency.text)) in seen:
                continue
            seen.add(key)
            if header := max(_NAME.findall(cell.column), key=len, default=""):
                yield "header", header, cell
            # Beside a chosen price in a stated currency, that column describes another price.
            if draft.currency.text and not (header and "price" in options.columns):
                yield "cell", draft.currency.text, draft.currency
            if found := AROUND.findall(cell.text.strip()):
                yield "cell", max(found, key=len), cell  # "$5 CAD" is in CAD
