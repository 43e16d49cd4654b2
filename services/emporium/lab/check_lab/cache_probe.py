"""Checks the cache of a student's store by pausing its catalog. A lookup that still succeeds must
have come from the cache.

Some caches serve entries only under a lease from the catalog, which runs out soon after a pause
begins. A miss late in a pause could thus mean that either the lease or the entry has expired. The
checks therefore let an entry age while the catalog runs, and look it up right after pausing.
"""

import threading
import time
from collections.abc import Callable
from functools import partial
from typing import Final

from emporium.lab.check_lab.client import Call, Item
from emporium.lab.check_lab.problems import Failure, NotChecked
from emporium.lab.check_lab.processes import Processes
from emporium.lab.check_lab.shopper import LOOKUPS, Shopper, concurrently
from emporium.lab.checkers.history import now_ns

ATTEMPTS: Final = 6
"""The number of cache misses after which a check gives up. A few misses prove nothing, because a
correct cache can lose its lease on a busy machine."""
PROOFS: Final = 3
"""The number of rounds that must show an invalidation. One is not enough, because a delayed request
can look like an invalidation."""
MARGIN_S: Final = 0.05


def _without_catalog(
    shopper: Shopper, processes: Processes, request: Callable[[], Call], similar: Call
) -> tuple[Call, bool]:
    """Send a request while the catalog is paused. Returns the call, and whether it completed during
    the pause. `similar` is an earlier call of the same kind, whose duration determines how long to
    wait for the response."""
    calls, done = list[Call](), threading.Event()

    def send() -> None:
        try:
            calls.append(request())
        finally:
            done.set()

    for name in (catalogs := shopper.lab.names("catalog")):
        processes.pause(name)
    with concurrently(send, 1, times=1):
        in_time = done.wait(0.5 + 3 * similar.seconds)
        for name in catalogs:
            processes.resume(name)
    return calls[0], in_time


def _repeat(
    shopper: Shopper, processes: Processes, lookup: Call, age_s: float = 0
) -> tuple[Call, bool]:
    """Repeat `lookup`, `age_s` seconds after its response, with the catalog paused. Returns the new
    call, and whether the cache served it."""
    time.sleep(max(0, age_s - (now_ns() - lookup.received) / 1e9))
    request = partial(shopper.client.lookup, lookup.item)
    call, ended = _without_catalog(shopper, processes, request, lookup)
    return call, ended and call.ok


def hits(shopper: Shopper, processes: Processes) -> str:
    """Check that a repeated lookup succeeds while the catalog is paused."""
    item = shopper.pick(2)
    for attempt in range(1, ATTEMPTS + 1):
        time.sleep(attempt / 2)  # let a late invalidation arrive, and the cache renew its lease
        *_, first = (shopper.lookup(item) for _ in range(LOOKUPS))
        second, hit = _repeat(shopper, processes, first)
        if hit:
            break
    else:
        message = f"In {ATTEMPTS} attempts, no repeated lookup was answered without the catalog."
        raise Failure("no_cache", message, first, second)
    # Verify that the paused process really is the catalog: a request that needs the catalog must
    # block. Try an uncached lookup first. A purchase is the last resort, because a frontend with a
    # short timeout might retry it, or consider its replicas dead.
    client = shopper.client
    uncached = partial(client.lookup, shopper.unknown_item(1))
    if _without_catalog(shopper, processes, uncached, client.calls[0])[1]:
        (similar,) = shopper.buy(1, item)
        call, ended = _without_catalog(shopper, processes, partial(shopper.trade, item, 1), similar)
        shopper.accept_stock(item)
        if ended and call.ok:
            raise NotChecked(
                'Purchases need no process with role "catalog". Check the roles.', call
            )
    return "a repeated lookup answered while the catalog was paused"


def invalidation(shopper: Shopper, processes: Processes) -> str:
    """Check that purchases invalidate cache entries, and that the entries do not merely expire.

    Each round buys an item, and measures how old its cache entry was when it disappeared. It then
    lets the next entry grow slightly older, without a purchase. If that entry is still cached, the
    first entry was too young to expire, so the purchase must have removed it.
    """
    proofs = expiries = 0
    evidence: list[list[Call]] = []
    while proofs < PROOFS and expiries < ATTEMPTS:
        time.sleep(expiries / 2)  # let the cache renew its lease after the previous pause
        item = shopper.pick_trusted(3)
        # The first purchase's invalidation must not arrive late and remove the entry that the
        # lookup `old` creates. So cache the item before buying. `_replace_entry` then gets stale
        # responses, and keeps polling, until that invalidation has arrived.
        shopper.lookup(item)
        *_, old = _replace_entry(shopper, item)
        purchase, *stale, new = _replace_entry(shopper, item)
        age_s = (new.sent - old.received) / 1e9
        later, hit = _repeat(shopper, processes, new, age_s + MARGIN_S)
        proofs, expiries = proofs + hit, expiries + (not hit)
        if stale and not hit:
            evidence.append([old, purchase, stale[-1], new, later])
        shopper.verify_stock(item, "stale_stock")
    if proofs == PROOFS:
        return f"{PROOFS} cache entries removed by purchases, and kept without them"
    if len(evidence) >= PROOFS and proofs <= 1:
        # Entries seem only to expire, but the store might send very late invalidations. To rule
        # that out, let the cache empty, buy, and then cache the item. A late invalidation would
        # remove this new entry early, so an entry that survives shows that none was sent.
        lifetime_s = max(last.sent - fill.received for fill, _, last, *_ in evidence) / 1e9
        for _ in range(ATTEMPTS):
            time.sleep(2 * lifetime_s)
            *_, new = _replace_entry(shopper, shopper.pick_trusted(2))
            if _repeat(shopper, processes, new, 0.8 * lifetime_s)[1]:
                message = "Lookups stay stale after a purchase until the cache entry expires."
                raise Failure("no_invalidation", message, *evidence[-1])
    raise NotChecked("Cache entries expire too soon to show an invalidation. Let them last longer.")


def _replace_entry(shopper: Shopper, item: Item) -> list[Call]:
    """Buy one unit. Returns the purchase, the stale lookups after it, and the lookup that fills the
    cache again."""
    account = shopper.accounts[item]
    calls = [*shopper.buy(1, item), shopper.lookup(item)]
    while not account.explains(calls[-1]) and account.explains(
        calls[-1], shopper.lab.stale_seconds
    ):
        time.sleep(0.01)
        calls.append(shopper.lookup(item))
    return calls
