"""Buys from a student's store, and verifies later responses against the acknowledged purchases."""

import random
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import replace
from functools import partial
from typing import Final

from emporium.admin.inspect.digests import AutomaticRestock
from emporium.client.orders import BUY, READ
from emporium.lab.check_lab import outage
from emporium.lab.check_lab.client import Call, CourseClient, Item
from emporium.lab.check_lab.lab_file import Lab
from emporium.lab.check_lab.problems import Failure, NotChecked, unusable
from emporium.lab.check_lab.responses import ORDER, UNCLEAR, Meaning, integer
from emporium.lab.check_lab.stock import StockAccount
from emporium.lab.checkers.history import OK, REFUSED
from emporium.lab.workload.engine import Behavior, LoadEngine

LOOKUPS: Final = 3
"""The number of consecutive lookups that must show the correct stock. One is not enough, because a
frontend may send each lookup to another replica."""
UNITS_PER_ROUND: Final = 25
"""The units of stock that a whole run needs if no step is repeated (`Shopper.scale` is 1)."""
RESERVE: Final = 40
"""The units that concurrent purchases leave in stock for the fault checks of one replicated
role."""
SELL_OUT_S: Final = 90
RESTOCKED: Final = (
    "The stock of {} rose by itself, so it could not always be compared with the purchases."
    " Set restock_below and restock_to."
)


class _Unserved(Exception):
    """A request failed unexpectedly. The arguments are the relevant calls, the failed call last."""


def _served(*calls: Call) -> Call:
    if not calls[-1].ok:
        raise _Unserved(*calls)
    return calls[-1]


def rounds(limit: int, seconds: float) -> Iterator[int]:
    """Yield round numbers until `limit` is reached or `seconds` have passed. The time limit never
    prevents the first round."""
    deadline = time.monotonic() + seconds
    for number in range(limit):
        yield number
        if time.monotonic() > deadline:
            return


@contextmanager
def concurrently(step: Callable[[], None], clients: int, times: int = 0) -> Iterator[None]:
    """Repeat `step` in `clients` threads during the block. Each thread runs it `times` times or, if
    `times` is 0, until the block ends."""
    errors: list[Exception] = []
    engine = LoadEngine[None](0, lambda _, error: errors.append(error))
    behavior = Behavior(lambda *_: nullcontext(step), 0.002, jitter=True, iterations=times)
    engine.start(behavior, clients)
    try:
        yield
        if not times:
            engine.stop()
        engine.wait()
    except Exception:
        # Wait for requests in flight, so that they cannot disturb the next check. KeyboardInterrupt
        # is not caught here, so Ctrl-C skips the wait.
        engine.stop()
        engine.wait()
        raise
    finally:
        engine.stop()
    if errors:
        raise errors[0]


class Shopper:
    """The store's only customer. Its methods raise Failure and NotChecked."""

    def __init__(self, lab: Lab, seed: int, progress: Callable[[str], None]) -> None:
        self.lab, self._progress = lab, progress
        self.client = CourseClient(lab)
        self.rng = random.Random(seed)
        self.accounts: dict[Item, StockAccount] = {}
        self.orders: dict[str, Call] = {}  # acknowledged purchases, by number
        self.concurrent: list[Call] = []  # purchases that succeeded concurrently with others
        self.burst: list[Call] = []  # the latest round of concurrent purchases
        self.reused: Failure | None = None  # the first reused number that did not end its check
        self.needs_numbers = True  # whether a reused number ends the current check
        self.pace_s = 0.0  # the wait after each purchase of `buy`
        self.reserve = RESERVE  # the units that the checks with faults need
        self.notes: list[str] = []  # remarks to report with the current check
        self.faulty = False  # whether a fault has been injected
        self.scale = 1  # a factor for the repetitions in checks, which grows with the stock
        # How many units of each item may be unsellable. The stock-trading assignment allows a
        # purchase only if the stock is strictly greater than the quantity, so the last unit may
        # never sell.
        self.spare = int(lab.edition == "stocks")
        self.restocks = lab.edition != "stocks"
        self._working: dict[str, Call] = {}  # the latest lone success of each kind of request

    def open(self) -> None:
        """Wait until lookups and a purchase succeed. An error at this stage may come from a wrong
        lab.toml rather than from a bug in the store."""
        restock = AutomaticRestock(self.lab.restock_below, self.lab.restock_to)
        for item in self.lab.items:
            self.accounts[item] = StockAccount(self.lookup(item), restock)
        self.buy()
        self.scale = max(1, self.units() // UNITS_PER_ROUND)

    def units(self) -> int:
        """The total units, over all items, that are certainly still for sale."""
        return sum(max(each.lowest - self.spare, 0) for each in self.accounts.values())

    def trusted(self) -> list[Item]:
        """The items for which no check has found a wrong stock. Only their stock is still compared
        with the purchases."""
        return [item for item, account in self.accounts.items() if account.trusted]

    def pick(self, units: int = 1) -> Item:
        """A random item with at least `units` for sale. Prefers trusted items, and then items that
        would not sell out."""
        deadline = time.monotonic() + self.lab.restock_seconds * self.restocks
        while True:
            left = {item: each.lowest - self.spare - units for item, each in self.accounts.items()}
            if stocked := [item for item in left if left[item] >= 0]:
                self.rng.shuffle(stocked)
                return max(stocked, key=lambda item: (self.accounts[item].trusted, left[item] > 0))
            if time.monotonic() > deadline:
                raise NotChecked(
                    "There is not enough stock. List more items, or reset the data with `setup`."
                )
            time.sleep(0.5)
            for item in self.trusted():
                self.verify_stock(item)

    def unknown_item(self, number: int = 0) -> Item:
        """Return an item name or ID that the store does not have, in the form of its real items."""
        usual = self.lab.items[0]
        name = f"{987_654 + number}" if str(usual).isdigit() else "NoSuchItem" + "s" * number
        return name if isinstance(usual, str) else int(name)

    def pick_trusted(self, units: int = 1) -> Item:
        """Like `pick`, but raises NotChecked unless the item is `trusted`."""
        item = self.pick(units)
        if not self.accounts[item].trusted:
            raise NotChecked("This check needs correct lookups. Fix the earlier checks first.")
        return item

    def accept_stock(self, *items: Item) -> None:
        """Continue from the stock that the store shows, without verifying it."""
        time.sleep(self.lab.stale_seconds)
        for item in items:
            if self.accounts[item].trusted:
                self.accounts[item].restart_from(self.lookup(item))

    def forget_orders(self) -> None:
        """Forget all orders after a violation, so that they do not fail later checks too."""
        self.orders.clear()
        self.concurrent.clear()

    def trade(self, item: Item, quantity: int, side: str = BUY) -> Call:
        """Send one purchase and record it, whatever its outcome. Threads may call this."""
        call = self.client.trade(item, quantity, side)
        # After a fault, even a rejected trade may have taken effect, because some stores report an
        # unreachable backend as 404.
        if self.faulty or call.meaning.outcome != REFUSED:
            self.accounts[item].trades.append(call)
        number = call.meaning.number
        if number and (earlier := self.orders.setdefault(number, call)) is not call:
            reused = Failure(
                "reused_number", f"Two orders received number {number}.", earlier, call
            )
            if self.needs_numbers:
                raise reused
            self.reused = self.reused or reused
        return call

    def buy(self, count: int = 1, item: Item | None = None) -> list[Call]:
        """Make `count` consecutive successful purchases. A failed purchase is not retried: its
        outcome stays unknown, and a new purchase follows. Without `item`, items and quantities vary
        in order to reveal mixed-up orders."""

        def purchase() -> Call:
            stocked = item is not None and self.accounts[item].lowest > self.spare
            chosen = item if stocked and item is not None else self.pick()
            plenty = self.accounts[chosen].lowest // UNITS_PER_ROUND if item is None else 1
            quantity = self.rng.randint(1, max(1, min(plenty, 3, self.lab.api.largest_order)))
            call = _served(self.trade(chosen, quantity))
            self._working[BUY] = call
            time.sleep(self.pace_s)
            return call

        return self._insist(lambda: [purchase() for _ in range(count)])

    def lookup(self, item: Item) -> Call:
        """Look up an item, with retries. Some stores return an error for a sold-out item, so a
        rejection counts as a stock of 0 if the item may be sold out."""

        def read() -> Call:
            call = self.client.lookup(item)
            sold_out = item in self.accounts and self.accounts[item].lowest <= 0
            if sold_out and call.meaning.outcome == REFUSED:
                return replace(call, meaning=Meaning(OK))
            self._working[READ] = _served(call)
            return call

        return self._insist(read)

    def verify_orders(self, purchases: Sequence[Call] | None = None) -> None:
        """Read back the orders of `purchases` (default: all), and compare them with the
        requests."""

        def read_all() -> None:
            for placed in list(self.orders.values()) if purchases is None else purchases:
                call = _served(placed, self.client.order(placed.meaning.number))
                found = call.meaning
                is_item = any(str(each).casefold() in found.names for each in self.accounts)
                # If the first order names no known item, this checker may have read the wrong
                # field, such as a title. Ask the student to set `api.item_field` instead of failing
                # the store.
                if not is_item and ORDER not in self._working:
                    raise unusable(replace(call, meaning=Meaning(UNCLEAR)))
                self._working[ORDER] = call
                asked = integer(call.item)
                if found.numbers and asked is not None and asked not in found.numbers:
                    message = f"A lookup of order {asked} returned order {found.numbers[0]}."
                    raise Failure("changed_order", message, placed, call)
                same = found.quantity == placed.quantity and found.side in ("", placed.kind)
                if not same or str(placed.item).casefold() not in found.names:
                    message = f"Order {call.item} has another item, quantity or type than was sent."
                    raise Failure("changed_order", message, placed, call)

        if self.lab.api.order:
            self._insist(read_all)
        else:
            self.notes.append("Orders were not read back, because api.order is empty.")

    def _insist[T](self, step: Callable[[], T]) -> T:
        """Retry `step` until all of its requests succeed. Raises Failure or NotChecked if a request
        still fails after `failover_seconds`, or fails definitively before any fault was injected.
        An outage without a fault may last until `outage.deadline` instead."""
        deadline, pause_s = time.monotonic() + self.lab.failover_seconds, 0.25
        call: Call | None = None
        extended = False
        while True:
            try:
                result = step()
            except _Unserved as unserved:
                calls: tuple[Call, ...] = unserved.args
            else:
                if call:
                    period = "a while" if extended else "less than failover_seconds"
                    self.note_failed(call, f"Requests failed for {period}")
                return result
            call = calls[-1]
            definite = call.meaning.outcome == UNCLEAR or (
                call.meaning.outcome == REFUSED and call.kind == BUY and BUY in self._working
            )
            if self._is_outage(call):
                worked = self._working[call.kind]
                if not extended:
                    deadline, extended = outage.deadline(self.lab, self.client.calls, call), True
                    left_s = max(deadline - time.monotonic(), 1)
                    self._progress(f"waiting up to {left_s:.0f} s for the store to serve again")
                if call.sent / 1e9 >= deadline:
                    raise outage.failure(worked, self.burst, call)
                # This attempt has joined the queue too, so leave the store time for it. The pauses
                # double, so they overtake the deadline.
                deadline, pause_s = deadline + worked.seconds, max(pause_s, call.seconds)
            elif call.sent / 1e9 >= deadline or (definite and not self.faulty):
                raise self._unserved(calls)
            time.sleep(max(0, min(pause_s, deadline - time.monotonic())))
            pause_s *= 2

    def _has_worked(self, call: Call) -> bool:
        """Whether the settings for a request are proven. Until each item has been looked up,
        `items` may still be wrong."""
        return call.kind in self._working and len(self.accounts) == len(self.lab.items)

    def _is_outage(self, call: Call) -> bool:
        """Whether a failed call has no other explanation: no fault, no wrong setting, and no
        rejection, which some stores report as a server error."""
        outcome = call.meaning.outcome
        if self.faulty or not self._has_worked(call):
            return False
        if call.kind == ORDER or call.reply.gave_up:
            return outcome not in (REFUSED, UNCLEAR)
        similar = [each for each in self.client.calls if each.ok and each.kind == call.kind]
        if outcome == UNCLEAR and not (self.burst and call.item in (c.item for c in similar)):
            return False
        left = self.accounts[call.item].certain
        if call.kind == READ:
            return left > 0
        usual = call.quantity <= max(each.quantity for each in similar)
        return outcome != REFUSED and usual and left >= self.spare

    def unusable(self, call: Call) -> NotChecked:
        """The NotChecked for a failed call, which blames no setting that has worked."""
        return unusable(call, worked=self._has_worked(call))

    def note_failed(self, call: Call, what: str) -> None:
        """Add a note, with one example, about failed requests that do not count as a violation."""
        if not any(each.startswith(what) for each in self.notes):
            response = f"{call.reply.status or ''} {call.reply.text[:80]}".strip()
            self.notes.append(f"{what}, such as {call.request} → {response}")

    def _unserved(self, calls: Sequence[Call]) -> Failure | NotChecked:
        call = calls[-1]
        rejected = call.meaning.outcome == REFUSED and call.kind == BUY and BUY in self._working
        answered = call.meaning.outcome in (REFUSED, UNCLEAR)
        if answered and call.kind == ORDER and ORDER in self._working:
            message = f"Order {call.item} was acknowledged, but cannot be found."
            return Failure("lost_order", message, *calls)
        if self.faulty and call.meaning.outcome != UNCLEAR:
            message = f"Requests still fail after failover_seconds ({self.lab.failover_seconds:g})."
            return Failure("unavailable", message, *calls)
        return (rejected and self.wrong_rejection(call)) or self.unusable(call)

    def wrong_rejection(self, call: Call) -> Failure | NotChecked | None:
        """The problem to report for a rejected purchase, or None if the stock may really have been
        too low."""
        account = self.accounts[call.item]
        if not account.trusted or account.explains(call):
            return None
        if call.quantity > max(each.quantity for each in self.client.calls if each.ok):
            message = "A purchase was rejected. If orders have a size limit, set api.max_quantity."
            return NotChecked(message, account.baseline, call)
        message = f"A purchase of {call.item} was rejected although there was enough stock."
        return Failure("wrong_rejection", message, account.baseline, *account.trades, call)

    def verify_stock(
        self,
        item: Item,
        stale_rule: str = "wrong_stock",
        lookups: Sequence[Call] = (),
        *,
        may_rise: bool = True,
    ) -> bool:
        """Verify that the purchases explain the current stock and the earlier `lookups`. No
        purchase may be in flight. Returns False if an unexpected restock prevents the
        comparison."""
        account, stale_s = self.accounts[item], self.lab.stale_seconds
        may_rise = (may_rise and self.restocks) or account.lowest < account.restock.below
        fail = partial(self._stock_problem, account, stale_rule)
        current, was_stale = 0, False
        while current < LOOKUPS:
            call = self.lookup(item)
            current = current + 1 if account.explains(call) else 0
            if current:
                continue
            if may_rise and call.meaning.quantity > account.highest and account.explains():
                self.notes.append(RESTOCKED.format(item))
                self.accept_stock(item)
                return False
            if not account.explains(call, stale_s):
                raise fail(call)
            was_stale = True
            time.sleep(0.05)
        for each in lookups:
            # Skip a lookup that shows more than the highest stock that is possible now. It may show
            # the stock from before the item's last verified lookup, and `account` no longer records
            # when that stock was current.
            if each.meaning.quantity <= account.highest and not account.explains(each, stale_s):
                raise fail(each)
        if was_stale:
            self.notes.append(f"Lookups were stale for less than stale_seconds ({stale_s:g}).")
        account.restart_from(call)
        return True

    def _stock_problem(self, account: StockAccount, rule: str, call: Call) -> Failure | NotChecked:
        account.trusted = False
        failure = account.failure(call, rule)
        if self.restocks and call.meaning.quantity > max(account.lowest, 0):
            # A periodic restock can look like a lost update. Buy one unit, and wait to see whether
            # the stock rises again.
            self.trade(call.item, 1)
            time.sleep(self.lab.stale_seconds)
            before = [self.lookup(call.item).meaning.quantity for _ in range(LOOKUPS)]
            time.sleep(self.lab.restock_seconds)
            later, stock = self.lookup(call.item), max(before)
            rise = later.meaning.quantity - stock
            if rise > 0 and rise != account.restock.pieces(stock):
                return NotChecked(RESTOCKED.format(call.item), call, later)
        return failure
