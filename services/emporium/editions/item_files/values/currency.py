"""Warns if a file's currency has a different number of decimal places than the store."""

import re
from collections.abc import Sequence
from typing import Final

from emporium.core.contracts.rules.price_decimals import DEFAULT_DECIMALS
from emporium.editions.item_files.draft import Draft
from emporium.editions.item_files.values.amounts import AROUND, CURRENCY, RARE_CODES

_DECIMALS: Final = {  # the currencies that do not have 2 decimal places in ISO 4217
    **dict.fromkeys("BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX VND VUV XAF XOF XPF".split(), 0),
    **dict.fromkeys("¥￥円₩₫₲", 0),
    **dict.fromkeys("BHD IQD JOD KWD LYD OMR TND".split(), 3),
}
_IN_NAME: Final = re.compile(rf"{CURRENCY}|(?<![A-Za-z])(?:{RARE_CODES})(?![A-Za-z])")
_CENTS: Final = re.compile(r"[.,][0-9]{1,2}(?![0-9])")


def warning(drafts: Sequence[Draft], decimals: int) -> str:
    """Return a warning if the file's currency does not normally have `decimals` decimal places.
    Return an empty string if it does, or if the file names no currency."""
    if not drafts or not drafts[0].price.column:
        return ""
    texts = dict.fromkeys(draft.price.text for draft in drafts)
    in_prices = (max(found, key=len) for text in texts if (found := AROUND.findall(text.strip())))
    in_column = (draft.currency for draft in drafts if _IN_NAME.fullmatch(draft.currency))
    in_header = max(_IN_NAME.findall(drafts[0].price.column), key=len, default="")
    name = in_header or next(in_column, "") or next(in_prices, "")
    usual = _DECIMALS.get(name.upper().rstrip("."), DEFAULT_DECIMALS)
    # Yen and yuan share this sign. Prices with decimal places must be in yuan.
    if name in {"¥", "￥"} and any(map(_CENTS.search, texts)):
        usual = DEFAULT_DECIMALS
    if not name or usual == decimals:
        return ""
    return (
        f"prices in {name} usually have {usual} decimal places, but the store has {decimals}, so"
        f" the API states a price of 5 as {5 * 10**decimals}; create the store with"
        f" --price-decimals {usual} (EMPORIUM_PRICE_DECIMALS)"
    )
