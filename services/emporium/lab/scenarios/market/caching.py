"""Tests of the frontend's cache: invalidation by orders and restocks, and LRU eviction."""

import contextlib
from collections.abc import Sequence

from emporium.admin.inspect.digests import Digest
from emporium.lab.cluster.port import DeadlinePassedError
from emporium.lab.scenarios.context import NotPossibleError, ScenarioContext
from emporium.lab.scenarios.market.cache_lookups import CacheLookups, Lookup, disturbed, judge
from emporium.lab.scenarios.market.customer import PRICE, SMALL, STOCK, Customer, until_undisturbed
from emporium.lab.scenarios.market.formats import RAFT_TOYS
from emporium.lab.scenarios.needs import LRU_ENTRIES
from emporium.lab.scenarios.transcript import FRONTEND


def _uncached_items(
    context: ScenarioContext, customer: Customer, count: int, stock: int = STOCK
) -> list[str]:
    """Wait until the cache works, and return items that are not in it."""
    with context.store(logged=False, recorded=False) as store:
        probe = context.options.load.items[0]
        what = "the cache serves a lookup"
        context.cluster.wait_until(
            lambda: store.lookup(probe).cached, context.options.settle_s, what
        )
    return customer.items(count, stock)  # setting the stock invalidates them


def _check_frontend_log(context: ScenarioContext, item: str, words: Sequence[str]) -> None:
    if context.cluster.dialect() == RAFT_TOYS:  # only this design logs its cache
        lines = [f"{word},{item}" for word in words]
        check = "the frontend logs the invalidation"
        context.transcript.expect_activity(check, FRONTEND, f",{item}$", lines)


def invalidation(context: ScenarioContext) -> None:
    """Order at the order service, bypassing the frontend; the catalog pushes the invalidation."""
    customer, say = Customer(context), context.transcript.say

    def attempt() -> list[Lookup]:
        item, other = _uncached_items(context, customer, 2)
        cache = CacheLookups(context, customer)
        say("Two items enter the frontend's cache.")
        lookups = [
            cache.expect_invalidated("the first lookup misses the cache", item, STOCK),
            cache.expect_hit("the second lookup hits it", item, STOCK),
        ]
        cache.look_up(other)
        say("The frontend does not see this order, so only the catalog can invalidate the entry.")
        customer.order(item, SMALL, to=context.primary("order").name)
        lookups += [
            cache.expect_invalidated("the order invalidates its item", item, STOCK - SMALL),
            cache.expect_hit("the new stock is cached", item, STOCK - SMALL),
            cache.expect_hit("the other item stays cached", other, STOCK),
        ]
        index = customer.commit_index(other) + 1
        with context.operator() as operator:  # so that a later fill has a higher index
            operator.change(item, price=PRICE)
        say("The design's invalidation route drops an entry too.")
        method, path = customer.formats.invalidate
        customer.send(method, path + other, operator=True)
        check = "the route invalidates its item"
        return [*lookups, cache.expect_invalidated(check, other, STOCK, index)]

    lookups = until_undisturbed(context, attempt, disturbed)
    judge(context, customer, lookups)
    item, catalog = lookups[0].item, context.primary("catalog").name
    read = f"query_by_item,{item}"
    lines = [read, f"update,{item},na,-{SMALL}", read]
    check = "the catalog is queried again after the order"
    context.transcript.expect_activity(check, catalog, f",{item}(,|$)", lines)
    _check_frontend_log(context, item, ["cache_hit", "invalidate_cache", "cache_miss"])


def restock(context: ScenarioContext) -> None:
    """Sell out a toy; the catalog restocks it by itself, and invalidates the cached stock."""
    customer, say = Customer(context), context.transcript.say
    catalog = context.primary("catalog").name
    rule = Digest.of(catalog, "catalog", context.cluster.digest(catalog)).restock
    if rule is None:
        raise NotPossibleError("automatic restocking is disabled")

    def attempt() -> list[Lookup]:
        (item,) = _uncached_items(context, customer, 1, rule.level)
        say(f"A client buys all {rule.level} units, and the frontend caches the empty stock.")
        cache = CacheLookups(context, customer)
        customer.order(item, rule.level)
        return [
            cache.expect_invalidated("the toy is sold out", item, 0),
            cache.expect_hit("the empty stock is cached", item, 0),
        ]

    lookups = until_undisturbed(context, attempt, disturbed)  # such as by an early restock
    item = lookups[0].item
    with contextlib.suppress(DeadlinePassedError):  # judged below
        context.cluster.wait_until(
            lambda: customer.stored_stock(item),
            context.options.settle_s,
            f"{item} is restocked",
        )
    say("After the catalog's next periodic restock, the toy is on sale again.")
    cache = CacheLookups(context, customer)
    lookups.append(cache.expect_invalidated("the restock invalidates the toy", item, rule.level))
    judge(context, customer, lookups)
    again, check = customer.order(item, min(SMALL, rule.level)), "the toy can be bought again"
    context.assumed_unordered[check] = item  # they may have left too few
    customer.check_orders(check, [again])
    if any(each.is_wrong for each in lookups):
        return  # the logs would repeat that result, which other clients may have caused
    lines = [f"update,{item},na,{change}" for change in (-rule.level, rule.level, -again.quantity)]
    check = "the catalog logs the restock"
    context.assumed_unordered[check] = item
    context.transcript.expect_activity(check, catalog, f"^update,{item},", lines)
    _check_frontend_log(context, item, ["cache_hit", "invalidate_cache", "cache_miss"])


def lru_eviction(context: ScenarioContext) -> None:
    """Look up six toys in a cache for five; the least recently used toy is evicted."""
    customer, say = Customer(context), context.transcript.say

    def attempt() -> list[Lookup]:
        oldest, *newer = _uncached_items(context, customer, LRU_ENTRIES + 1)
        cache, lookups = CacheLookups(context, customer), []
        say(f"{oldest} enters the cache first, and is used again after each of {len(newer)} toys.")
        cache.look_up(oldest)
        for item in newer:
            cache.look_up(item)
            check = "the oldest toy stays, because it was used"
            lookups.append(cache.expect_hit(check, oldest, STOCK))
        say(f"The last toy has evicted {newer[0]}, although {oldest} entered the cache before it.")
        return [
            *lookups,
            cache.expect_hit(f"the cache holds {LRU_ENTRIES} toys", newer[1], STOCK),
            cache.expect_evicted("the least recently used toy is evicted", newer[0], STOCK),
        ]

    lookups = until_undisturbed(context, attempt, disturbed)
    judge(context, customer, lookups)
    lines = [f"cache_{'hit' if each.found[1] else 'miss'},{each.item}" for each in lookups]
    check = "the frontend logs the hits and misses"
    context.transcript.expect_activity(check, FRONTEND, f"^cache_.*,{customer.formats.item}", lines)
