"""Reads and decodes a page of stored rows at once, for work that covers a whole ledger."""

from collections.abc import Sequence
from operator import itemgetter

import msgspec

from emporium.core.contracts.messages.catalog_requests import SIDES, LedgerRecord, Sale
from emporium.core.ledger.sales import (
    Ledger,
    SaleFields,
    decode_fields,
    decode_rows,
    row_for_new_group,
    with_index,
)

_side = itemgetter(Sale.__struct_fields__.index("side"))


def page_up_to(ledger: Ledger, last: int, count: int, max_characters: int) -> list[str]:
    """The texts of the `count` rows that end with row `last`, or of fewer if they are large."""
    while len(texts := ledger.rows.after(last - count, last, count, max_characters)) < count:
        # The size limit cut the page off before row `last`, so start closer to that row.
        count //= 2
    return texts


def records_of(texts: Sequence[str]) -> list[LedgerRecord]:
    """Decode rows whose checksums have been verified. Raises Unsupported."""
    if sales := _only_sales(texts):
        return [Sale(*fields[:-1]) for fields in sales]
    return decode_rows(texts)


def rows_for_new_group(texts: Sequence[str]) -> list[str]:
    """Set each row's log index to 0, because it means nothing in another group's log. Raises
    Unsupported."""
    if _only_sales(texts):
        return [with_index(text, 0) for text in texts]
    return list(map(row_for_new_group, texts))


def _only_sales(texts: Sequence[str]) -> list[SaleFields]:
    """Decode rows in the `Sale` format, which predates feature level 3. Returns an empty list if
    any row has another format or an unknown `side`."""
    try:
        sales = list(map(decode_fields, texts))
    except msgspec.DecodeError:
        return []
    return sales if set(map(_side, sales)).issubset(SIDES) else []
