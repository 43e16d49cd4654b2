"""Scenarios 1-4, from the course designs: reads and purchases on a fresh store without faults."""

import contextlib
import functools
import threading
import uuid
from urllib.parse import quote

from emporium.client.addresses import base_url
from emporium.client.http_client import Recorded, Refused, StoreError
from emporium.client.outcomes import PurchaseOutcome
from emporium.core.contracts.roles import GROUPS
from emporium.lab.cluster.port import DeadlinePassedError, MemberStatus
from emporium.lab.scenarios import books, golden, other_clients, own_items
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.workload.store import Store

EVEN_READS = 12
DISTURBED_ROUNDS = 5
BALANCED = "reads are balanced across live replicas"
UNKNOWN_STOCK = -1
CACHE_READY_S = 20.0


def _shelf(context: ScenarioContext) -> books.Shelf:
    """The books with which the store started. Call it before `begin`, because its reads are
    logged."""
    with context.store(logged=False, recorded=False) as store:
        return books.shelf_of(books.read_books(store)) or books.SEVEN


def begin(context: ScenarioContext) -> golden.Marks:
    """Reset the cache to the state of a fresh store, and record where each process's log of
    operations (activity log) ends, so that `golden.compare` sees only this scenario's lines.

    The cache must be working but hold no book, although earlier scenarios may have read some. Any
    failback must finish first, because a leader change empties the cache.
    """
    for role in GROUPS:
        context.settled_primary(role)
    store = context.store(logged=False, recorded=False)
    if context.cluster.cache_mode() != "off":
        item = context.options.load.items[0]
        context.cluster.wait_until(
            lambda: store.lookup(item).cached, CACHE_READY_S, "the cache serves a lookup"
        )
        for book in (each.item for each in _shelf(context).books):
            what = f"the cache entries of book {book} are invalidated"
            gone = functools.partial(_invalidate_cache_entries, context, store, book)
            context.cluster.wait_until(gone, context.options.settle_s, what)
    store.close()
    context.wait_equal("catalog")
    return golden.mark(context)


def _begin_with_cached(context: ScenarioContext, number: str) -> tuple[golden.Marks, str]:
    """Like `begin`, but any cache holds the book to buy, so that an ignored invalidation leaves a
    stale entry. The golden logs start after these lookups. Also returns the book's item."""
    begin(context)
    book = own_items.book(context, number)
    if context.cluster.cache_mode() != "off":
        _fill_cache(context, book)
    return golden.mark(context), book


def _fill_cache(context: ScenarioContext, book: str) -> None:
    check = f"book {book} is cached before the purchases"
    first, traffic, cached = len(context.log.lines()), other_clients.traffic(context), False
    with context.store() as store, contextlib.suppress(DeadlinePassedError):
        context.cluster.wait_until(
            lambda: store.lookup_book(book).cached, context.options.settle_s, check
        )
        cached = True
    context.transcript.add("Lookups that fill the cache", context.log.lines()[first:])
    if not cached and other_clients.traffic(context).since(traffic):
        context.result.skipped[check] = "other clients' requests may have kept it out of the cache"
    else:
        context.check(check, cached)


def _invalidate_cache_entries(context: ScenarioContext, store: Store, book: str) -> bool:
    """Set the same price again, which invalidates the cache entries of the book and its topic.
    Returns whether it succeeded. Safe to retry."""
    operator = context.operator()
    try:
        price = int(store.get(f"/v1/items/{book}?read=primary")["price"])
        operator.change(book, price=price)
    except StoreError, KeyError:  # can happen during a leader change; the caller retries
        return False
    finally:
        operator.close()
    return True


def search_twice(context: ScenarioContext) -> None:
    """Search each topic twice; any cache serves the second search."""
    shelf = _shelf(context)
    marks = begin(context)
    store = context.store()
    answers = [
        store.get(f"/search?topic={quote(topic)}") for _ in range(2) for topic in books.TOPICS
    ]
    context.check("both searches of a topic agree", answers[:2] == answers[2:], untouched=books.ALL)
    counts = [len(answer.get("result", [])) for answer in answers[:2]]
    expected = [sum(book.topic == topic for book in shelf.books) for topic in books.TOPICS]
    context.check("all books are found", counts == expected, f"{counts}", untouched=books.ALL)
    golden.compare(context, 1, marks, variant=shelf.golden)


def lookup_twice(context: ScenarioContext) -> None:
    """Look up each book twice; any cache serves the second lookup."""
    shelf = _shelf(context)
    marks = begin(context)
    store = context.store()
    wrong = []
    for book in shelf.books:
        item, stock = book.item, book.stock
        first, second = store.lookup_book(item), store.lookup_book(item)
        if (first.stock, second.stock) != (stock, stock) or first.title != second.title:
            wrong.append(f"book {item}: {first}, {second}")
    context.check(
        "both lookups of a book are correct", not wrong, "; ".join(wrong), untouched=books.ALL
    )
    golden.compare(context, 2, marks, variant=shelf.golden)


def buy_until_gone(context: ScenarioContext) -> None:
    """Buy a book until it sells out; the replicas and any cache agree."""
    marks, book = _begin_with_cached(context, "1")
    store = context.store()
    results = [store.buy_book(book) for _ in range(4)]
    context.check(
        "three purchases succeed, the fourth fails",
        all(isinstance(result, Recorded) for result in results[:3])
        and isinstance(results[3], Refused),
        _kinds(results),
        untouched=[book],
    )
    golden.compare(context, 3, marks)
    store.close()
    _check_sold_out(context, book)
    check_even_load(context)


def race_for_the_last(context: ScenarioContext) -> None:
    """Race four clients for three units; exactly three succeed."""
    marks, book = _begin_with_cached(context, "2")
    gate = threading.Barrier(4)
    results: list[PurchaseOutcome] = []

    def client(number: int) -> None:
        store = context.store(f"Client{number}")
        gate.wait(10)
        results.append(store.buy_book(book))
        store.close()

    threads = [threading.Thread(target=client, args=(number,)) for number in range(1, 5)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(60)
    won = sum(isinstance(result, Recorded) for result in results)
    lost = sum(isinstance(result, Refused) for result in results)
    context.check(
        "three clients win, one loses", (won, lost) == (3, 1), _kinds(results), untouched=[book]
    )
    golden.compare(context, 4, marks, racing=True)
    _check_sold_out(context, book)


def _check_sold_out(context: ScenarioContext, book: str) -> None:
    """Check that neither a cache nor a catalog replica still has the book in stock."""
    first = len(context.log.lines())
    with context.store() as store:
        seen = [store.lookup_book(book).stock for _ in range(3)]
        context.transcript.add("Lookups after the purchases", context.log.lines()[first:])
        context.check("lookups show the sales", seen == [0] * 3, f"stock {seen}", untouched=[book])
        check_stock_everywhere(context, store, book, 0)


def _kinds(results: list[PurchaseOutcome]) -> str:
    return ", ".join(type(result).__name__ for result in results)


def replica_stock(store: Store, address: str, item: str) -> int:
    """Read the stock directly from one catalog replica. Returns -1 if the read fails."""
    try:
        answer = store.get_at(f"{base_url(address)}/query_by_item?item_number={item}")
    except StoreError:
        return UNKNOWN_STOCK
    result = answer.body.get("result")
    return int(result["stock"]) if isinstance(result, dict) else UNKNOWN_STOCK


def check_stock_everywhere(context: ScenarioContext, store: Store, item: str, stock: int) -> None:
    """Check that every serving catalog replica reports `stock`. A failed read, for example during a
    leader change, is retried. Each replica's first successful response counts."""
    seen: dict[str, int] = {}

    def all_answered() -> bool:
        serving = [r for r in context.replicas("catalog") if r.healthy or r.name in seen]
        for replica in serving:
            if seen.get(replica.name, UNKNOWN_STOCK) == UNKNOWN_STOCK:
                seen[replica.name] = replica_stock(store, replica.address, item)
        return bool(seen) and UNKNOWN_STOCK not in seen.values()

    with contextlib.suppress(DeadlinePassedError):  # the check will show a missing answer
        what = f"the catalog's replicas return the stock of book {item}"
        context.cluster.wait_until(all_answered, context.options.settle_s, what)
    context.check(
        f"all catalog replicas report stock {stock} for book {item}",
        set(seen.values()) == {stock},
        ", ".join(f"{name} {count}" for name, count in seen.items()),
        untouched=[item],
    )


def check_even_load(context: ScenarioContext) -> None:
    """Check that the read counts of healthy catalog replicas differ by at most 1, and that dead
    replicas get no reads.

    Each read searches for a unique topic, so it misses the cache. All reads go through one
    frontend, because each frontend has its own round robin. The reads are repeated if a replica
    joins or leaves meanwhile, according to either the replicas' status or that frontend's view.
    Uneven reads are also repeated while that view differs from the status, for up to `healthy_s`,
    and if an open web UI's listings or other clients' reads took turns in the round robin. If these
    disturb several rounds, only a live replica without any read, or a dead one with a read, fails.
    """
    replicas = context.replicas("catalog")
    if len(replicas) == 1:
        return
    store = context.store(logged=False, recorded=False)
    word = ""
    counts: dict[str, int] = {}
    disturbed: list[dict[str, int]] = []  # the counts of uneven rounds beside other clients

    def listings() -> int:
        logs = (context.cluster.logs(replica.name) for replica in replicas)
        return sum(line in golden.LISTINGS for lines in logs for line in lines)

    def logged() -> bool:
        line = f"query_by_topic,even-{word}-"
        for replica in replicas:
            counts[replica.name] = sum(line in each for each in context.cluster.logs(replica.name))
        return sum(counts.values()) >= EVEN_READS

    def count_reads() -> None:
        counts.clear()
        with contextlib.suppress(DeadlinePassedError):  # the check below shows missing reads
            what = "every read is in an activity log"
            context.cluster.wait_until(logged, context.options.settle_s, what)

    def undisturbed() -> bool:
        nonlocal replicas, word
        replicas, view = context.replicas("catalog"), _view(store)
        word, listed = uuid.uuid4().hex[:8], listings()
        served = other_clients.requests(context)
        for number in range(EVEN_READS):
            store.get(f"/search?topic=even-{word}-{number}")
        if view != _view(store) or _identities(replicas) != _identities(
            context.replicas("catalog")
        ):
            return False
        count_reads()
        if _is_even(counts, replicas):
            return True
        if view != {each.replica for each in replicas if each.healthy}:
            return False  # the frontend has yet to notice a crash or a restart
        if other_clients.requests(context) > served + EVEN_READS:
            disturbed.append(dict(counts))
            return len(disturbed) == DISTURBED_ROUNDS
        return listings() == listed

    try:
        what = f"the set of replicas is stable for {EVEN_READS} reads"
        context.cluster.wait_until(undisturbed, context.options.healthy_s, what)
    except DeadlinePassedError:  # use the last round of reads
        count_reads()
    store.close()
    used = {name for each in disturbed for name, count in each.items() if count}
    if len(disturbed) == DISTURBED_ROUNDS and used == {r.name for r in replicas if r.healthy}:
        context.result.skipped[BALANCED] = "other clients' reads take turns in the round robin"
        return
    detail = ", ".join(f"{name} {count}" for name, count in counts.items())
    context.check(BALANCED, _is_even(counts, replicas), detail)


def _is_even(counts: dict[str, int], replicas: list[MemberStatus]) -> bool:
    healthy = {replica.name for replica in replicas if replica.healthy}
    alive = [count for name, count in counts.items() if name in healthy]
    dead = [count for name, count in counts.items() if name not in healthy]
    return sum(alive) == EVEN_READS and max(alive) - min(alive) <= 1 and not any(dead)


def _view(store: Store) -> set[int]:
    """Return the IDs of the catalog replicas that the client's frontend considers serving."""
    rows = store.get("/v1/cluster").get("replicas", [])
    return {row["id"] for row in rows if row["role"] == "catalog" and row.get("serving")}


def _identities(replicas: list[MemberStatus]) -> list[tuple[object, ...]]:
    """Return each replica's name, process, health and epoch. If any of them changes, reads may have
    been routed differently."""
    return [(r.name, r.process or r.pid, r.healthy, r.epoch) for r in replicas]
