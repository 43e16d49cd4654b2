"""The lines of the activity logs, as the bookstores 000 and 001 write them."""

from __future__ import annotations

from emporium.contracts.activity import (
    CacheRead,
    CopyInvalidated,
    FaultHookCalled,
    InitialItem,
    ItemUpdated,
    ReplicaResynced,
    StockChecked,
)
from emporium.contracts.cache_requests import LookupCache, PutCache, SearchCache
from emporium.contracts.catalog_requests import BUY, ItemFound, ItemList, QueryItem, QueryTopic
from emporium.contracts.order_requests import OrderRecorded
from emporium.editions.files import init_line
from emporium.editions.money import cents_as_text

AS_IT_IS = "na"


def line_of(fact: object, word: str = "book") -> str:
    """The line; empty for a fact that the designs don't log. `word` is what an item is called."""
    match fact:
        case InitialItem():
            return init_line(fact)
        case ItemUpdated(item=item, price=price, pieces=pieces):
            cost = AS_IT_IS if price is None else cents_as_text(price)
            return f"update,{item},{cost},{AS_IT_IS if pieces is None else pieces}"
        case QueryItem(item=item) | StockChecked(item=item):
            return f"query_by_item,{item}"
        case QueryTopic(topic=topic):
            return f"query_by_topic,{topic}"
        case OrderRecorded(sale=sale):
            return f"{'bought' if sale.side == BUY else 'sold'} {word} {sale.item}"
        case ReplicaResynced(replica=replica):
            return f"resync,{replica}"
        case FaultHookCalled(name=name):
            return name
        case _:
            return _cache_line(fact)


def _cache_line(fact: object) -> str:
    match fact:
        case LookupCache(item=item):
            return f"lookup,{item}"
        case SearchCache(topic=topic):
            return f"search,{topic}"
        case PutCache(value=ItemFound(view=view)):
            return f"put_lookup_cache,{view.item}"
        case PutCache(value=ItemList(topic=topic)):
            return f"put_search_cache,{topic}"
        case CacheRead(item=item, hit=hit):
            return f"cache_{'hit' if hit else 'miss'},{item}"
        case CopyInvalidated(item=item):
            return f"invalidate_cache,{item}"
        case _:
            return ""
