"""Checks a student's store for race conditions, with bursts of concurrent purchases and with buyers
who compete for an item's last units."""

import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Final

from emporium.client.orders import BUY, SELL
from emporium.core.ops.terminal import plural
from emporium.lab.check_lab.client import Call, Item
from emporium.lab.check_lab.problems import STOPPED, Failure, Inconclusive, NotChecked, Problem
from emporium.lab.check_lab.responses import ERROR
from emporium.lab.check_lab.shopper import (
    RESERVE,
    RESTOCKED,
    SELL_OUT_S,
    Shopper,
    concurrently,
    rounds,
)
from emporium.lab.checkers.history import OK, REFUSED

Trade = tuple[Item, int, str]
BUYERS: Final = 8
MIN_ORDERS: Final = 100
"""The number of concurrent orders that the check needs in order to pass. For example, a race that
affects 3% of orders then goes unnoticed in only one run of 20."""
MAX_ORDERS: Final = 240
CROWD_S: Final = 20
"""After this time, concurrent ordering stops as soon as `MIN_ORDERS` have been placed."""
LAST_UNITS: Final = 31
_FAILED: Final = "Some concurrent purchases failed"


def crowd(shopper: Shopper, contested: Item | None = None) -> Iterator[list[Call]]:
    """Place rounds of concurrent orders, and yield the calls of each round. Some stock is left for
    later checks. In addition, the item `contested` keeps `LAST_UNITS` units for
    `_race_for_last_units`. If the store allows selling, the units are sold back in every second
    round."""
    deadline, sells = time.monotonic() + CROWD_S, "{type}" in shopper.lab.api.placeholders
    sales, failed = list[Trade](), 0
    while len(shopper.concurrent) < MAX_ORDERS and failed <= 2 * BUYERS:
        enough = not too_few_orders(shopper)
        left = {
            item: max(each.lowest - shopper.spare - LAST_UNITS * (item == contested), 0)
            for item, each in shopper.accounts.items()
        }
        spare = sum(left.values()) - (shopper.reserve if enough else RESERVE)
        if not sales and (
            (spare < BUYERS and not sells) or (enough and time.monotonic() > deadline)
        ):
            return
        if len(trades := sales or _varied_purchases(shopper, left)) <= 1:
            return
        calls = _rush(shopper, trades)
        placed = [each for each in calls if each.ok]
        sales = [(each.item, each.quantity, SELL) for each in placed if sells and each.kind == BUY]
        for each in {*calls} - {*placed}:
            shopper.note_failed(each, _FAILED)
            failed += 1
        if any(each.meaning.outcome not in (OK, REFUSED) for each in calls):
            _buy_alone(shopper)  # also lets a slow store work off its queue
        yield calls
        shopper.verify_orders(placed)


@contextmanager
def still_selling(shopper: Shopper) -> Iterator[None]:
    """Verify that the store sells to a lone buyer before and after a block of concurrent
    purchases."""
    if shopper.units() > BUYERS:  # the last units are needed for the race
        _buy_alone(shopper)
    try:
        yield
    except NotChecked:
        with suppress(NotChecked):
            _buy_alone(shopper)
        raise
    _buy_alone(shopper)


def _buy_alone(shopper: Shopper) -> None:
    item = max(shopper.accounts, key=lambda each: shopper.accounts[each].certain)
    if shopper.accounts[item].certain > shopper.spare:
        shopper.buy(1, item)


def too_few_orders(shopper: Shopper) -> Inconclusive | None:
    """Return Inconclusive if too few concurrent orders were placed to reveal a race condition in
    order numbering or replication. Otherwise return None."""
    # In a store without order numbers, a race is visible only in the stock. `_race_for_last_units`
    # tests the stock, so many concurrent orders are not needed.
    needed = MIN_ORDERS if shopper.lab.api.numbered else 2
    if len(shopper.concurrent) >= needed:
        return None
    advice = "List items with 300 units in total, and reset the data with `setup`."
    if any(each.startswith(_FAILED) for each in shopper.notes):
        advice = "Others failed, so check the store's output. If it is slow, raise timeout_seconds."
    elif len(shopper.trusted()) < len(shopper.accounts):
        advice = "Fix the earlier checks first."
    return Inconclusive(
        f"Only {len(shopper.concurrent)} of the {needed} concurrent orders that a pass needs"
        f" were placed. {advice}"
    )


def _varied_purchases(shopper: Shopper, left: dict[Item, int]) -> list[Trade]:
    """Choose one round of purchases. Items and quantities vary, so that orders that the store mixes
    up can be told apart. At most three items are used, so that purchases collide and reveal lost
    stock updates."""
    items, trades = sorted(left, key=lambda item: left[item])[-3:], list[Trade]()
    for _ in range(BUYERS):
        quantity = min(shopper.rng.choice((1, 1, 2)), shopper.lab.api.largest_order)
        if stocked := [item for item in items if left[item] > quantity]:
            (item,) = shopper.rng.choices(stocked, [left[each] for each in stocked])
            left[item] -= quantity
            trades.append((item, quantity, BUY))
    return trades


def race(shopper: Shopper) -> str:
    """Check that concurrent buyers get no more than the stock, and each get a separate order."""
    shopper.pick_trusted()
    units = {each: shopper.accounts[each].lowest - shopper.spare for each in shopper.trusted()}
    contested = min(units, key=lambda each: (units[each] < 1, units[each] == 1, units[each]))
    try:
        with still_selling(shopper):
            _verify_crowd(shopper, contested)
            races = _race_for_last_units(shopper, contested)
    except Problem as problem:
        # Continue from the stock that the store shows now, so that the same error does not fail
        # later checks too.
        if not (isinstance(problem, Failure) and problem.rule == STOPPED):
            with suppress(Problem):
                shopper.accept_stock(*shopper.accounts)
        raise
    if doubt := too_few_orders(shopper):
        raise doubt
    if len(shopper.concurrent) < MIN_ORDERS:
        shopper.notes.append("So few concurrent orders can miss a narrow race. More stock helps.")
    orders = plural(len(shopper.concurrent), "concurrent order")
    return f"{orders}, and {plural(races, 'race')} of {BUYERS} buyers for the last units"


def _verify_crowd(shopper: Shopper, contested: Item) -> None:
    for number, calls in enumerate(crowd(shopper, contested)):
        for item in shopper.trusted():
            rejected = [
                each
                for each in calls
                if (each.item, each.kind, each.meaning.outcome) == (item, BUY, REFUSED)
            ]
            # Verify the stock after every few purchases. A failure then lists few requests, and
            # further purchases cannot hide the rise from a restock.
            if rejected or len(shopper.accounts[item].trades) >= (BUYERS if number else 1):
                _verify(shopper, item, rejected)
    for item in shopper.trusted():
        _verify(shopper, item)


def _verify(shopper: Shopper, item: Item, rejected: Sequence[Call] = ()) -> bool:
    """Verify that the item's stock matches the purchases, and that a lack of stock justifies
    rejecting the first of the `rejected` purchases. Returns False if an unexpected restock made the
    comparison impossible."""
    problem = shopper.wrong_rejection(rejected[0]) if rejected else None
    try:
        verified = shopper.verify_stock(item)
    except Failure as failure:
        # Report the rejected purchases too, because the store may have deducted their units.
        failure.calls += (*rejected[:3],)
        if not _restocks_otherwise(shopper, item):
            raise
        shopper.notes.append(RESTOCKED.format(item))
        shopper.accounts[item].trusted = True
        shopper.accept_stock(item)
        return False
    if problem:
        raise problem
    return verified


def _race_for_last_units(shopper: Shopper, item: Item) -> int:
    """Let buyers race for an item's last units, and return the number of races. If each buyer
    orders more than half of the stock, only one may win. Each race thus halves the stock, and
    `LAST_UNITS` (31) allows five races before the item sells out and may be restocked."""
    account, contested = shopper.accounts[item], 0
    initial = account.start
    failed: list[Call] = []
    for number in rounds(initial, SELL_OUT_S):
        stock = account.start - shopper.spare
        # If there was too little stock for `crowd` to place many orders, start with orders of one
        # unit, so that several buyers succeed and compete for order numbers.
        single = number <= 1 and len(shopper.concurrent) < 2 * BUYERS
        quantity = 1 if single else min(account.start // 2 + 1, shopper.lab.api.largest_order)
        winners = stock // quantity
        if winners < 1 or (contested and shopper.units() - quantity < RESERVE - BUYERS):
            break
        calls = _rush(shopper, [(item, quantity, BUY)] * (BUYERS - (winners == BUYERS)))
        rejected = [each for each in calls if each.meaning.outcome == REFUSED]
        too_few = sum(each.ok for each in calls) < winners
        verified = _verify(shopper, item, rejected if too_few else ())
        known = (OK, REFUSED) if too_few else (OK, REFUSED, ERROR)
        if failed := [each for each in calls if each.meaning.outcome not in known]:
            shopper.note_failed(failed[0], _FAILED)
        elif verified and winners < len(calls) and not too_few:
            contested += 1
        if not verified or account.start - shopper.spare >= stock:  # restocked, or nobody bought
            break
    shopper.verify_orders()
    _sell_back(shopper, item, initial)
    if contested:
        return contested
    if failed:
        raise shopper.unusable(failed[0])
    raise NotChecked(f"{item} was restocked before any race, or has too much stock to sell out.")


def _restocks_otherwise(shopper: Shopper, item: Item) -> bool:
    """Whether the store restocks differently from what the lab file says.

    A restock looks like overselling if other buyers take the new units. To rule out other buyers, a
    single client tries both triggers of a restock: it orders more than the stock, and then buys the
    item until it sells out. After each order, it checks whether the stock has risen.
    """
    lab, before = shopper.lab, shopper.lookup(item)
    for number in rounds(1000 * shopper.restocks, 20):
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


def _rush(shopper: Shopper, trades: Sequence[Trade]) -> list[Call]:
    """Send all trades at the same moment, each from its own thread, and return the calls."""
    calls, waiting, gate = list[Call](), list(trades), threading.Barrier(len(trades))

    def buy() -> None:
        gate.wait()
        calls.append(shopper.trade(*waiting.pop()))

    shopper.burst = calls
    with concurrently(buy, len(trades), times=1):
        pass
    if len(placed := [each for each in calls if each.ok]) > 1:
        shopper.concurrent += placed
    return calls


def _sell_back(shopper: Shopper, item: Item, stock: int) -> None:
    """Sell units back until the item has `stock` again, so that the next run can buy them. This
    takes several requests, because some stores reject any trade above their current stock."""
    account, api = shopper.accounts[item], shopper.lab.api
    while "{type}" in api.placeholders and 0 < (left := account.lowest) < stock:
        if not shopper.trade(item, min(left, stock - left, api.largest_order), SELL).ok:
            break
    shopper.verify_stock(item)
