"""The requests to the catalog, its answers, and the commands in its log."""

from __future__ import annotations

from typing import TypeAlias

from emporium.contracts._messages.events import LedgerEvent, Line, OrderStatus
from emporium.contracts._rules.attributes import NO_ITEM_ATTRIBUTES, ItemAttributes, OrderAttributes
from emporium.replication.wire import Int64, Record

BUY, SELL = "buy", "sell"
SIDES = (BUY, SELL)
REASONS = UNKNOWN_ITEM, OUT_OF_STOCK, STOCK_LIMIT = "unknown_item", "out_of_stock", "stock_limit"
"""Why there is no sale."""
MOST_STOCK = 1_000_000_000
"""Pieces of one item: a sale back or a restock above it is refused."""


class ItemView(Record, frozen=True):
    """One item as a reader sees it. `price` in cents; `commit_index` is the applied index at
    which it was read."""

    item: str
    title: str
    topic: str
    price: Int64
    stock: Int64
    commit_index: Int64


class ItemDetails(ItemView, frozen=True):
    """An item from feature level 3 on. `stock` excludes the `held` units, and `limit_per_customer`
    is 0 without a limit."""

    held: Int64 = 0
    on_sale: bool = True
    limit_per_customer: Int64 = 0


class _ExtendedItemDetails(ItemDetails, frozen=True):
    attributes: ItemAttributes = NO_ITEM_ATTRIBUTES


_Item: TypeAlias = ItemView | ItemDetails | _ExtendedItemDetails


class Sale(Record, frozen=True):
    """A committed take of stock: one line of the ledger. `number` starts at 1 and has no gap.
    `chain` is the hash of the ledger up to this sale (PROTOCOL 3.4)."""

    number: Int64
    request_id: str
    item: str
    quantity: Int64
    side: str  # BUY or SELL
    price: Int64  # of one piece, in cents
    stamp: Int64  # when it was committed, ms since 1970, by the leader that stamped it
    chain: str


LedgerRecord: TypeAlias = Sale | LedgerEvent
"""A row of the ledger. Its `number` is the row's sequence number."""


class Order(Sale, frozen=True):
    """An order with all its lines and its state. The fields of `Sale` describe its first line.
    `cart` is true if it was placed by PlaceOrder, whose key must stay secret. `expires_at` is 0
    unless it began as a hold."""

    lines: tuple[Line, ...]
    customer: str
    state: OrderStatus
    expires_at: Int64
    cart: bool


class _ExtendedOrder(Order, frozen=True):
    attributes: OrderAttributes


AnyOrder: TypeAlias = Order | _ExtendedOrder


# --- requests, each with its answers ---


class TakeStock(Record, frozen=True):
    """Take `quantity` pieces of `item`, or sell them back, exactly once per request id. Answers:
    StockTaken, TakeRefused, TakeConflict, TakeFenced, and those of `failures`."""

    item: str
    quantity: Int64
    side: str
    request_id: str
    order_group: str
    order_epoch: Int64
    deadline_stamp: Int64


class StockTaken(Record, frozen=True):
    """The sale, new or repeated."""

    sale: LedgerRecord


class TakeRefused(Record, frozen=True):
    """There is no sale, and there will be none under this request id. `reason`: unknown_item,
    out_of_stock, or stock_limit where a sale back exceeds MOST_STOCK."""

    reason: str


class TakeConflict(Record, frozen=True):
    """The request id was used for another purchase (422)."""


class TakeFenced(Record, frozen=True):
    """Nothing was decided, and the request id stays free. `reason`: epoch, group or deadline.
    `stamp` is the catalog's stamped time."""

    reason: str
    stamp: Int64


class RequestTake(Record, frozen=True):
    """`TakeStock`, pushed by the leader of the orders. A sale comes back with the ledger; what else
    comes of the take, as TakeDecided with this number."""

    number: Int64
    take: TakeStock


class TakeDecided(Record, frozen=True):
    """What came of the take with this number, unless it is a new sale: see `TakeStock`."""

    number: Int64
    request_id: str
    outcome: object


class FollowLedger(Record, frozen=True):
    """Push the sales after number `after` as LedgerPart, as soon as they are visible. The catalog
    sends up to `limits.FOLLOWED_SALES` of them, for `limits.FOLLOWED_MS`; then it needs another
    FollowLedger."""

    after: Int64


class LedgerPart(Record, frozen=True):
    """Sales that follow number `after`. `length` counts all sales."""

    after: Int64
    sales: tuple[LedgerRecord, ...]
    length: Int64
    stamp: Int64


class LedgerMismatch(Record, frozen=True):
    """The caller's newest sale isn't in this ledger: one of the two groups has lost data."""

    length: Int64
    chain: str


class RegisterOrders(Record, frozen=True):
    """Register the leader of an order group that has the orders up to `watermark`. Answers:
    OrdersRegistered, OrdersBehind, LedgerMismatch, TakeFenced."""

    order_group: str
    order_epoch: Int64
    watermark: Int64
    chain: str


class OrdersRegistered(Record, frozen=True):
    """The catalog accepts the takes of this group from this epoch on."""

    stamp: Int64


class OrdersBehind(Record, frozen=True):
    """A new order group must first rebuild its orders from the ledger of `length` sales."""

    length: Int64


class QueryItem(Record, frozen=True):
    """Read one item at the read level `read`. Answers: ItemFound, ItemMissing."""

    item: str
    read: str


class ItemFound(Record, frozen=True):
    """The item; `traded` are the pieces of it that customers have bought and sold so far."""

    view: _Item
    traded: Int64 = 0


class ItemMissing(Record, frozen=True):
    """There was no such item at `commit_index`."""

    item: str
    commit_index: Int64


class QueryTopic(Record, frozen=True):
    """Read the items of one topic (exact match; empty: of all) that follow item `after` (empty:
    from the first), at most `limit` (0: as many as fit into an answer). Answers: ItemList;
    Malformed when `after` isn't one of them."""

    topic: str
    read: str
    after: str = ""
    limit: Int64 = 0


class ItemList(Record, frozen=True):
    """The items in the data set's order, read at `commit_index`. `next` is the `after` of the next
    page; empty in the last one."""

    topic: str
    items: tuple[_Item, ...]
    commit_index: Int64
    next: str = ""


class ExportItems(Record, frozen=True):
    """Read the items that follow item `after`, as this replica has applied them, for its table.
    No activity. Answer: ItemList."""

    after: str


class ChangeItem(Record, frozen=True):
    """Set the price in cents, add `restock` pieces (negative: take away), or both, once per request
    id. Answers: ItemChanged, ItemMissing, TakeRefused (below zero), TakeConflict."""

    item: str
    price: Int64 | None
    restock: Int64 | None
    request_id: str


class ForwardChange(Record, frozen=True):
    """`ChangeItem`, forwarded by a backup. The receiver doesn't forward it again."""

    change: ChangeItem


class ItemChanged(Record, frozen=True):
    """The item after the change."""

    view: _Item


class FindOutcome(Record, frozen=True):
    """Find the outcome of a request id, linearizable. Answers: StockTaken, TakeRefused,
    NoOutcome."""

    request_id: str


class NoOutcome(Record, frozen=True):
    """The request id has no outcome."""

    request_id: str


class AskLedgerLength(Record, frozen=True):
    """Count the sales, linearizable. Answer: LedgerLength."""


class LedgerLength(Record, frozen=True):
    """There were so many sales after the question came: all that anybody may know of."""

    length: Int64


class AskDigest(Record, frozen=True):
    """Read the digest of the state at this replica (`emporium verify`). Answer: StateDigest."""


class StateDigest(Record, frozen=True):
    """`digest` is equal at equal `applied`; `items` is JSON by item: initial,
    restocked, sold_back, bought, stock, price in cents; `length`, `chain`: the ledger's.
    `restock_below`, `restock_level`: the rule of the automatic restock; 0: there is none."""

    applied: Int64
    digest: str
    length: Int64
    chain: str
    items: str
    restock_below: Int64 = 0
    restock_level: Int64 = 0


# --- commands in the log, stamped by the leader (PROTOCOL 3.3) ---


class Take(Record, frozen=True):
    """`TakeStock` as an entry."""

    request: TakeStock
    stamp: Int64


class Change(Record, frozen=True):
    """`ChangeItem` as an entry."""

    request: ChangeItem
    stamp: Int64


class Register(Record, frozen=True):
    """`RegisterOrders` as an entry."""

    request: RegisterOrders
    stamp: Int64


class RestockItems(Record, frozen=True):
    """The automatic restock as an entry: the items that have fewer than `below` pieces when it is
    applied get as many as `level`. Outcome: ItemsRestocked."""

    below: Int64
    level: Int64
    stamp: Int64


class ItemsRestocked(Record, frozen=True):
    """So many items got new pieces; 0 when another entry was faster."""

    count: Int64
