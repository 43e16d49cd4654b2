"""Formats activity log lines as the bookstores of the course designs 000 and 001 do."""

from emporium.contracts.activity import (
    CacheRead,
    CopyInvalidated,
    FaultHookCalled,
    InitialItem,
    ItemUpdated,
    ReplicaResynced,
    StockChecked,
)
from emporium.core.contracts.messages.cache_requests import LookupCache, PutCache, SearchCache
from emporium.core.contracts.messages.catalog_requests import (
    BUY,
    ItemFound,
    ItemList,
    QueryItem,
    QueryTopic,
)
from emporium.core.contracts.messages.order_requests import OrderRecorded
from emporium.core.contracts.rules.spreadsheet import line_without_formulas
from emporium.editions.item_files.formats.init_lines import init_line
from emporium.editions.money import cents_as_text

AS_IT_IS = "na"


def line_of(fact: object, word: str = "book") -> str:
    """The activity log line for the event `fact`; empty if the course designs do not log it. `word`
    is the edition's noun for an item."""
    match fact:
        case ItemUpdated():
            cost = AS_IT_IS if fact.price is None else cents_as_text(fact.price)
            return f"update,{fact.item},{cost},{AS_IT_IS if fact.pieces is None else fact.pieces}"
        case StockChecked() | QueryItem():
            return f"query_by_item,{fact.item}"
        case OrderRecorded():
            return f"{'bought' if fact.sale.side == BUY else 'sold'} {word} {fact.sale.item}"
        case InitialItem():
            return line_without_formulas(init_line(fact))
        case QueryTopic(topic=topic):
            return line_without_formulas(f"query_by_topic,{topic}")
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
            return line_without_formulas(f"search,{topic}")
        case PutCache(value=ItemFound(view=view)):
            return f"put_lookup_cache,{view.item}"
        case PutCache(value=ItemList(topic=topic)):
            return line_without_formulas(f"put_search_cache,{topic}")
        case CacheRead(item=item, hit=hit):
            return f"cache_{'hit' if hit else 'miss'},{item}"
        case CopyInvalidated(item=item):
            return f"invalidate_cache,{item}"
        case _:
            return ""
