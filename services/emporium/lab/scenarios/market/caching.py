"""Tests of the frontend's cache: invalidation by orders and restocks, and LRU eviction."""

import contextlib
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

from emporium.admin.inspect.digests import Digest
from emporium.lab.cluster.port import DeadlinePassedError
from emporium.lab.scenarios.context import NotPossibleError, ScenarioContext
from emporium.lab.scenarios.market.customer import SMALL, STOCK, Customer, until_undisturbed
from emporium.lab.scenarios.market.formats import RAFT_TOYS
from emporium.lab.scenarios.needs import LRU_ENTRIES
from emporium.lab.scenarios.transcript import FRONTEND

HIT, MISS = True, False


@dataclass(frozen=True, slots=True)
class Lookup:
    """A check of a lookup's stock, and of whether it was a cache hit."""

    check: str
    item: str
    expected: tuple[int, bool]
    found: tuple[int | None, bool]


def _look_up(customer: Customer, check: str, item: str, stock: int, hit: bool) -> Lookup:  # noqa: FBT001
    return Lookup(check, item, (stock, hit), customer.look_up(item))


def _disturbed(customer: Customer, lookups: Sequence[Lookup]) -> bool:
    """Whether an unexpected result may have a good reason: a cache loses its entries when its lease
    lapses on a busy machine, and other clients' lookups add and evict entries."""
    wrong = [each for each in lookups if each.found != each.expected]
    lost = any(each.expected[1] and not each.found[1] for each in wrong)
    return lost or (bool(wrong) and customer.others_used_cache())


def _judge(context: ScenarioContext, customer: Customer, lookups: Sequence[Lookup]) -> None:
    """Add the checks. A wrong stock is not excused by other clients' lookups."""
    beside_others = customer.others_used_cache()
    for each in lookups:
        (stock, hit), passed = each.found, each.found == each.expected
        if not passed and stock == each.expected[0] and beside_others:
            context.result.skipped[each.check] = "other clients' lookups changed the cache"
        else:
            detail = f"stock {stock}, cache {'hit' if hit else 'miss'}"
            customer.check(each.check, each.item, passed, detail)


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
        say("Two items enter the frontend's cache.")
        lookups = [
            _look_up(customer, "the first lookup misses the cache", item, STOCK, MISS),
            _look_up(customer, "the second lookup hits it", item, STOCK, HIT),
        ]
        customer.look_up(other)
        say("The frontend does not see this order, so only the catalog can invalidate the entry.")
        customer.order(item, SMALL, to=context.primary("order").name)
        lookups += [
            _look_up(customer, "the order invalidates its item", item, STOCK - SMALL, MISS),
            _look_up(customer, "the new stock is cached", item, STOCK - SMALL, HIT),
            _look_up(customer, "the other item stays cached", other, STOCK, HIT),
        ]
        say("The design's invalidation route drops an entry too.")
        method, path = customer.formats.invalidate
        customer.send(method, path + other, operator=True)
        return [*lookups, _look_up(customer, "the route invalidates its item", other, STOCK, MISS)]

    lookups = until_undisturbed(context, attempt, partial(_disturbed, customer))
    _judge(context, customer, lookups)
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
        customer.order(item, rule.level)
        return [
            _look_up(customer, "the toy is sold out", item, 0, MISS),
            _look_up(customer, "the empty stock is cached", item, 0, HIT),
        ]

    def restocked_early(lookups: list[Lookup]) -> bool:
        return _disturbed(customer, lookups) or any(each.found[0] for each in lookups)

    lookups = until_undisturbed(context, attempt, restocked_early)
    item = lookups[0].item
    with contextlib.suppress(DeadlinePassedError):  # judged below
        context.cluster.wait_until(
            lambda: customer.stored_stock(item),
            context.options.settle_s,
            f"{item} is restocked",
        )
    say("After the catalog's next periodic restock, the toy is on sale again.")
    lookups.append(_look_up(customer, "the restock invalidates the toy", item, rule.level, MISS))
    _judge(context, customer, lookups)
    again, check = customer.order(item, min(SMALL, rule.level)), "the toy can be bought again"
    context.assumed_unordered[check] = item  # they may have left too few
    customer.check_orders(check, [again])
    if any(each.found != each.expected for each in lookups):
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
        oldest, unused, *rest, extra = _uncached_items(context, customer, LRU_ENTRIES + 1)
        say(f"{LRU_ENTRIES} toys fill the cache, and the first is used again.")
        for item in (oldest, unused, *rest):
            customer.look_up(item)
        lookups = [_look_up(customer, f"the cache holds {LRU_ENTRIES} toys", oldest, STOCK, HIT)]
        say(f"Another toy evicts {unused}, although {oldest} entered the cache before it.")
        customer.look_up(extra)
        return [
            *lookups,
            _look_up(customer, "the oldest toy stays, because it was used", oldest, STOCK, HIT),
            _look_up(customer, "the next toy stays too", rest[0], STOCK, HIT),
            _look_up(customer, "the least recently used toy is evicted", unused, STOCK, MISS),
        ]

    lookups = until_undisturbed(context, attempt, partial(_disturbed, customer))
    _judge(context, customer, lookups)
    lines = [f"cache_{'hit' if each.found[1] else 'miss'},{each.item}" for each in lookups]
    check = "the frontend logs the hits and misses"
    context.transcript.expect_activity(check, FRONTEND, f"^cache_.*,{customer.formats.item}", lines)
