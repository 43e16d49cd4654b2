"""The public event feed: the ledger's rows, with the baseline moved to the front (PROTOCOL 6.5).

The baseline rows list the items that existed before the first event. An upgraded store wrote its
baseline after its earlier sales, but a consumer needs an item before the orders for it. With three
sales and two baseline rows:

    position  1  2  3  4  5  6 ...
    row       4  5  1  2  3  6 ...

A cursor consists of a position and a row's hash. If the hash does not match this ledger, the cursor
comes from another history and is rejected. A cursor in the reordered part (positions 1 to 5 above)
has the hash of the last baseline row. A later cursor has the hash of the row at its position.
"""

from typing import Final

from emporium.core.contracts.messages.clock import ClockShifted
from emporium.core.contracts.messages.events import ExpiredBatch
from emporium.core.contracts.messages.failures import Unavailable
from emporium.core.contracts.messages.shop_requests import (
    CursorInvalid,
    FeedEntry,
    FeedPage,
    ReadFeed,
)
from emporium.core.ledger import event_keys
from emporium.core.ledger.order_book import PAGE_BYTES, OrderBook
from emporium.core.ledger.records import (
    change_of,
    continues,
    expiry_of,
    order_count,
    payload_bytes,
)
from emporium.core.ledger.sales import Ledger

PAGE_ROWS: Final = 256


def read_feed(ledger: Ledger, query: ReadFeed) -> FeedPage | CursorInvalid | Unavailable:
    """The next page after the query's cursor."""
    baseline = ledger.find(event_keys.BASELINE_END)
    if baseline is None:
        return Unavailable("the feed's baseline has not been recorded yet")
    position, end, sales = query.position, baseline.number, order_count(baseline)
    if position < 0 or (position and ledger.chain_at(max(position, end)) != query.chain):
        return CursorInvalid()
    entries: list[FeedEntry] = []
    size, ended = 0, False
    while position < ledger.length and not ended:
        if position < end - sales:
            after, last = position + sales, end
        elif position < end:
            after, last = position - (end - sales), sales
        else:
            after, last = position, ledger.length
        for record in ledger.after(after, last, max(PAGE_ROWS - len(entries), 1)):
            position += 1
            change = change_of(record)
            # All expiries of a batch share one position, so they must be on the same page.
            if isinstance(change, ExpiredBatch):
                for placed in OrderBook(ledger).placements_of(change.orders):
                    size += payload_bytes(placed)
                    expiry = ledger.shifts.moved(expiry_of(placed), placed.number, record.number)
                    entries.append(FeedEntry(position, record.stamp, expiry))
            elif not isinstance(change, ClockShifted):
                size += payload_bytes(record)
                entries.append(FeedEntry(position, record.stamp, change))
            if ended := (len(entries) >= PAGE_ROWS or size >= PAGE_BYTES) and not continues(record):
                break
    chain = ledger.record(max(position, end)).chain
    return FeedPage(tuple(entries), position, chain, ledger.length)
