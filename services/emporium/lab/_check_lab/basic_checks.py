"""The checks without faults. Each returns what it verified, or raises a `Problem`."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from typing import Final

from emporium.client.orders import READ, SELL
from emporium.lab._check_lab.client import Call, Item
from emporium.lab._check_lab.problems import Failure, NotChecked, unusable
from emporium.lab._check_lab.responses import ERROR, UNCLEAR, integer
from emporium.lab._check_lab.shopper import RESTOCKED, Shopper, concurrently
from emporium.lab.checkers.history import OK, REFUSED, UNKNOWN
from emporium.ops.terminal import plural

READERS: Final = 3
BUYERS: Final = 8
RESERVE: Final = 40
"""The units that further races leave for later checks."""
SELL_OUT_S: Final = 90


def _rounds(limit: int, seconds: float) -> Iterator[int]:
    """Count up to `limit`. A slow store gets fewer rounds, but at least one."""
    deadline = time.monotonic() + seconds
    for number in range(limit):
        yield number
        if time.monotonic() > deadline:
            return


def api(shopper: Shopper) -> str:
    """Impossible requests are rejected, and an order can be read back."""
    lab, client = shopper.lab, shopper.client
    absent = 987_654 if str(lab.items[0]).isdigit() else "NoSuchItem"
    unknown = str(absent) if isinstance(lab.items[0], str) else absent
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
    shopper.verify_orders()
    if doubtful:
        raise unusable(doubtful[0])
    return f"{len(probes)} impossible requests rejected"


def _is_doubtful(call: Call) -> bool:
    outage = call.meaning.outcome == UNKNOWN and call.reply.status not in (0, 500)
    return outage or call.reply.gave_up or call.meaning.outcome == UNCLEAR


def _is_rejection(call: Call, edition: str) -> bool:
    if edition == "bookstore":  # this lab has no error format
        return call.kind == READ and call.meaning.quantity < 0 if call.ok else call.reply.status > 0
    return call.meaning.outcome in (REFUSED, ERROR)


def _trusted_item(shopper: Shopper, units: int) -> Item:
    item = shopper.pick(units)
    if not shopper.accounts[item].trusted:
        raise NotChecked("This check needs correct lookups. Fix the earlier checks first.")
    return item


def cache(shopper: Shopper) -> str:
    """Lookups show each purchase, without and then with concurrent readers."""
    alone = crowded = 0
    for _ in _rounds(min(shopper.scale, 4), 3):
        item = _trusted_item(shopper, 1)
        try:
            shopper.verify_stock(item, "stale_stock")  # also fills the cache
            shopper.buy(1, item)
            alone += shopper.verify_stock(item, "stale_stock")
            if "{type}" in shopper.lab.api.placeholders and shopper.accounts[item].lowest:
                if not (sale := shopper.trade(item, 1, SELL)).ok:
                    raise unusable(sale)
                shopper.verify_stock(item, "stale_stock")
        except Failure:
            if not shopper.accounts[item].trusted:  # all items share the cache
                for account in shopper.accounts.values():
                    account.trusted = False
            raise
    for _ in _rounds(min(2 * shopper.scale - 1, 20), 6):
        crowded += _buy_among_readers(shopper, _trusted_item(shopper, 2))
    if not (alone and crowded):
        raise NotChecked("Restocking or failed lookups interfered with every round.")
    return f"{plural(alone, 'round')} alone, {crowded} with {READERS} readers"


def _buy_among_readers(shopper: Shopper, item: Item) -> bool:
    """The first purchase makes the readers miss the cache, and the second races their fills."""
    lookups: list[Call] = []
    with concurrently(lambda: lookups.append(shopper.client.lookup(item)), READERS):
        shopper.buy(2, item)
    served = [each for each in lookups if each.ok]
    if failed := [each for each in lookups if not each.ok]:
        shopper.note_failed(failed[0], "Some concurrent lookups failed")
    return shopper.verify_stock(item, "stale_fill", served) and bool(served)


def race(shopper: Shopper) -> str:
    """Concurrent buyers get no more than the stock, and each gets an order of their own.

    Where everyone orders more than half of the stock, only one may win. That gives 100 units six
    races before a restock can interfere."""
    _trusted_item(shopper, 1)
    stocked = [each for each in shopper.trusted() if shopper.accounts[each].lowest > shopper.spare]
    item = min(stocked, key=lambda each: shopper.accounts[each].lowest)
    account, contested = shopper.accounts[item], 0
    shopper.verify_stock(item)
    initial = account.start
    failed: list[Call] = []
    for number in _rounds(initial, SELL_OUT_S):
        stock = account.start - shopper.spare
        # Single units come first: many of them succeed, so they also compete for order numbers.
        quantity = 1 if number <= 1 else min(account.start // 2 + 1, shopper.lab.api.largest_order)
        winners = stock // quantity
        if winners < 1 or (contested and shopper.units() - quantity < RESERVE):
            break
        calls = _rush(shopper, item, quantity, BUYERS - (winners == BUYERS))
        rejected = [each for each in calls if each.meaning.outcome == REFUSED]
        too_few = sum(each.ok for each in calls) < winners
        problem = shopper.wrong_rejection(rejected[0]) if rejected and too_few else None
        try:
            verified = shopper.verify_stock(item)
        except Failure:
            if not _restocks_otherwise(shopper, item):
                raise
            shopper.notes.append(RESTOCKED.format(item))
            account.restart_from(shopper.lookup(item))
            account.trusted = True
            break
        if problem:
            raise problem
        known = (OK, REFUSED) if too_few else (OK, REFUSED, ERROR)
        if failed := [each for each in calls if each.meaning.outcome not in known]:
            shopper.note_failed(failed[0], "Some concurrent purchases failed")
        elif verified and winners < len(calls) and not too_few:
            contested += 1
        if account.start - shopper.spare >= stock:  # restocked, or nobody could buy
            break
    shopper.verify_orders()
    _sell_back(shopper, item, initial)
    if contested:
        return f"{plural(contested, 'race')} of {BUYERS} buyers for the last units"
    if failed:
        raise unusable(failed[0])
    raise NotChecked(f"{item} was restocked before any race, or has too much stock to sell out.")


def _restocks_otherwise(shopper: Shopper, item: Item) -> bool:
    """A restock looks like overselling if other buyers take the new units. So ask for too much
    and then sell out alone. True if the stock rises against the file's rule."""
    lab, before = shopper.lab, shopper.lookup(item)
    for number in _rounds(1000 * shopper.restocks, 20):
        if (stock := before.meaning.quantity) < 0:
            break
        wanted = (stock // 4 if number else stock) + 1
        call = shopper.trade(item, min(wanted, lab.api.largest_order))
        left, after = stock + call.change * call.ok, shopper.lookup(item)
        if left < lab.restock_below and after.meaning.quantity in (left, lab.restock_to):
            break
        if after.meaning.quantity > stock:
            return True
        before = after
    return False


def _rush(shopper: Shopper, item: Item, quantity: int, buyers: int) -> list[Call]:
    calls, gate = list[Call](), threading.Barrier(buyers)

    def buy() -> None:
        gate.wait()
        calls.append(shopper.trade(item, quantity))

    try:
        with concurrently(buy, buyers, times=1):
            return calls
    except Failure:
        shopper.accounts[item].trusted = False  # its stock stays unverified
        raise


def _sell_back(shopper: Shopper, item: Item, stock: int) -> None:
    """Leave stock for the next run. Some stores buy back no more than they have."""
    account, api = shopper.accounts[item], shopper.lab.api
    while "{type}" in api.placeholders and 0 < (left := account.lowest) < stock:
        if not shopper.trade(item, min(left, stock - left, api.largest_order), SELL).ok:
            break
    shopper.verify_stock(item)
