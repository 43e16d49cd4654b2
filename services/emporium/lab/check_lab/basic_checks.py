"""The checks of a student's store that inject no faults. Each returns a summary, or raises a
`Problem`."""

import time
from typing import Final

from emporium.client.orders import READ, SELL
from emporium.core.ops.terminal import plural
from emporium.lab.check_lab.client import Call, Item
from emporium.lab.check_lab.problems import Failure, NotChecked
from emporium.lab.check_lab.responses import ERROR, UNCLEAR, integer
from emporium.lab.check_lab.shopper import SELL_OUT_S, Shopper, concurrently, rounds
from emporium.lab.checkers.history import REFUSED, UNKNOWN

READERS: Final = 3
READING_S: Final = 2
"""Concurrent readers stop after about this time. If the store's read-write lock prefers readers, a
purchase could otherwise wait forever."""


def api(shopper: Shopper) -> str:
    """Check that impossible requests are rejected, and that an order can be read back."""
    lab, client = shopper.lab, shopper.client
    # First verify that order lookups work at all. Otherwise a store that lacks the route could be
    # blamed below for not rejecting an unknown order number.
    shopper.verify_orders()
    unknown = shopper.unknown_item()
    probes = {
        "a lookup of an unknown item": client.lookup(unknown),
        "a purchase of an unknown item": client.trade(unknown, 1),
    }
    if "{quantity}" in lab.api.placeholders:
        item = shopper.pick()
        call = client.trade(item, max(shopper.accounts[item].highest, lab.restock_to) + 1)
        probes["a purchase of more than the stock"] = call
        if call.ok:
            shopper.accounts[item].trades.append(call)
            shopper.accounts[item].trusted = False
    if lab.api.order:
        newest = max(integer(number) or 0 for number in shopper.orders)
        probes["a lookup of an unknown order"] = client.order(str(newest + 1_000_000))
    doubtful = [each for each in probes.values() if _is_doubtful(each)]
    wrong = {
        what: call
        for what, call in probes.items()
        if call not in doubtful and not _is_rejection(call, lab.edition)
    }
    if wrong:
        message = f"The store did not return a proper error for {', nor for '.join(wrong)}."
        raise Failure("wrong_response", message, *wrong.values())
    if doubtful:
        raise shopper.unusable(doubtful[0])
    return f"{len(probes)} impossible requests rejected"


def _is_doubtful(call: Call) -> bool:
    """Whether a response can count neither as a correct rejection nor as a wrong response."""
    outage = call.meaning.outcome == UNKNOWN and call.reply.status not in (0, 500)
    return outage or call.reply.gave_up or call.meaning.outcome == UNCLEAR


def _is_rejection(call: Call, edition: str) -> bool:
    if edition == "bookstore":  # the bookstore assignment prescribes no format for errors
        return call.kind == READ and call.meaning.quantity < 0 if call.ok else call.reply.status > 0
    return call.meaning.outcome in (REFUSED, ERROR)


def cache(shopper: Shopper) -> str:
    """Check that lookups show each purchase, first without and then with concurrent readers."""
    alone = crowded = 0
    for _ in rounds(min(shopper.scale, 4), 3):
        item = shopper.pick_trusted(1)
        try:
            shopper.verify_stock(item, "stale_stock")  # also fills the cache
            shopper.buy(1, item)
            alone += shopper.verify_stock(item, "stale_stock")
            if "{type}" in shopper.lab.api.placeholders and shopper.accounts[item].lowest:
                if not (sale := shopper.trade(item, 1, SELL)).ok:
                    raise shopper.unusable(sale)
                shopper.verify_stock(item, "stale_stock")
        except Failure:
            # This item's stock was wrong. All items share the cache, so later checks cannot rely on
            # the stock of any item.
            if not shopper.accounts[item].trusted:
                for account in shopper.accounts.values():
                    account.trusted = False
            raise
    for _ in rounds(min(2 * shopper.scale - 1, 20), 6):
        crowded += _buy_among_readers(shopper, shopper.pick_trusted(2))
    if not (alone and crowded):
        raise NotChecked("Restocking or failed lookups interfered with every round.")
    return f"{plural(alone, 'round')} alone, {crowded} with {READERS} readers"


def _buy_among_readers(shopper: Shopper, item: Item) -> bool:
    """Buy twice during concurrent lookups, and return whether the stock could be verified. The
    first purchase makes the readers miss the cache, and the second races with their cache fills."""
    lookups: list[Call] = []
    alone = next(each for each in shopper.client.calls if each.ok and each.quantity)
    reading_s = min(READING_S + 2 * alone.seconds, shopper.lab.timeout_seconds / 2)
    end = time.monotonic() + reading_s

    def read() -> None:
        if time.monotonic() < end:
            lookups.append(shopper.client.lookup(item))

    with concurrently(read, READERS):
        purchases = shopper.buy(2, item)
        if time.monotonic() > end:
            shopper.notes.append(
                "Purchases ended only after the readers had stopped. A lock may starve writers."
            )
    served = [each for each in lookups if each.ok]
    if failed := [each for each in lookups if not each.ok]:
        shopper.note_failed(failed[0], "Some concurrent lookups failed")
    try:
        return shopper.verify_stock(item, "stale_fill", served) and bool(served)
    except Failure as failure:
        stock, began, ended = failure.calls[-1].meaning, purchases[0].sent, purchases[-1].received
        during = [each for each in served if each.sent < ended and each.received > began]
        # The report shows only the last few lookups. Put the likeliest sources of the stale cache
        # entry last: lookups that returned the stale stock, and were slow, which suggests a cache
        # miss.
        during.sort(key=lambda each: (each.meaning == stock, each.seconds))
        message = f"{failure} During the purchases, {READERS} clients were looking up the item."
        raise Failure(failure.rule, message, *failure.calls, *during[-READERS:]) from None


def restock(shopper: Shopper) -> str:
    """Check that a sold-out item is restocked, and that lookups then show the new stock instead of
    the cached stock of 0."""
    lab = shopper.lab
    shopper.pick_trusted(0)
    item = min(shopper.trusted(), key=lambda each: shopper.accounts[each].lowest)
    # The store may restock before a lookup has put the stock of 0 into the cache, so make up to
    # three attempts.
    empty = next(filter(None, (_sell_out(shopper, item) for _ in range(3))), None)
    if empty is None:
        return f"{item} restocked at once"
    deadline = empty.received + (lab.restock_seconds + lab.stale_seconds) * 1e9
    while (latest := shopper.lookup(item)).meaning.quantity <= 0:
        if latest.sent > deadline:
            purchase = shopper.trade(item, 1)
            shopper.accounts[item].trusted = not purchase.ok
            rule = "stale_restock" if purchase.ok else "no_restock"
            message = f"{item} still looks sold out after restock_seconds ({lab.restock_seconds:g})"
            message += ", but it can be bought." if purchase.ok else "."
            raise Failure(rule, message, empty, latest, purchase)
        time.sleep(0.5)
    shopper.accept_stock(item)
    if latest.meaning.quantity != lab.restock_to:
        shopper.notes.append(f"The new stock differs from restock_to ({lab.restock_to}).")
    return f"{item} sold out, and restocked to {latest.meaning.quantity}"


def _sell_out(shopper: Shopper, item: Item) -> Call | None:
    """Buy all units. Returns a lookup that shows no stock, or None if a restock came first."""
    account = shopper.accounts[item]
    shopper.verify_stock(item)
    for _ in rounds(account.start + 1, SELL_OUT_S):
        if (stock := account.start) <= 0:
            return account.baseline
        call = shopper.trade(item, min(stock, shopper.lab.api.largest_order))
        if not call.ok:
            rejected = call.meaning.outcome == REFUSED and shopper.wrong_rejection(call)
            reason = rejected or shopper.unusable(call)
            raise NotChecked(f"{item} could not be sold out. {reason}", call)
        shopper.accept_stock(item)
        if account.start > stock - call.quantity:
            if not shopper.trade(item, 1).ok:
                raise NotChecked("This check needs correct lookups. Run Cache.", account.baseline)
            return None
    raise NotChecked(f"{item} has too much stock to sell out.")
