"""Decides whether an item's purchases explain its stock, with the linearizability checker.

That checker assumes that purchases take effect in the sequence of their order numbers, which the
course assignments do not require. Purchases are therefore passed to it as restocks with a negative
quantity, which have no number. A purchase with an unknown outcome ("failed") is passed without a
return time, so it may take effect at any later time, or never.

The assignments also allow lookups to disagree with each other during a purchase, so each lookup or
rejection is checked separately.
"""

import math
from dataclasses import dataclass, field

from emporium.admin.inspect.digests import AutomaticRestock
from emporium.client.orders import READ, RESTOCK
from emporium.core.ops.terminal import plural
from emporium.lab.check_lab.client import Call
from emporium.lab.check_lab.problems import Failure, NotChecked
from emporium.lab.check_lab.responses import ERROR
from emporium.lab.checkers import linearizability
from emporium.lab.checkers.history import OK, REFUSED, Operation


@dataclass(slots=True)
class StockAccount:
    """The last verified lookup of an item, and the purchases that may have taken effect since."""

    baseline: Call
    restock: AutomaticRestock
    trades: list[Call] = field(default_factory=list)
    # Trades before the baseline whose outcome is unknown.
    unresolved: list[Call] = field(default_factory=list)
    # False once the item's stock was wrong. Later checks then skip the item, so that one bug does
    # not fail them all.
    trusted: bool = True

    @property
    def start(self) -> int:
        """The stock before `trades`."""
        return self.baseline.meaning.quantity

    @property
    def lowest(self) -> int:
        """The lowest possible stock, which assumes that even the failed purchases took effect."""
        return self.start + sum(each.change for each in self.trades if each.ok or each.change < 0)

    @property
    def certain(self) -> int:
        """The stock that remains even if the `unresolved` purchases take effect too."""
        return self.lowest + sum(min(each.change, 0) for each in self.unresolved)

    @property
    def highest(self) -> int:
        """The highest stock that is possible without a restock."""
        return self.start + sum(max(each.change, 0) for each in self.trades + self.unresolved)

    def restart_from(self, lookup: Call) -> None:
        """Make `lookup` the new baseline. Failed trades become `unresolved`, because they may still
        take effect. A trade that got an ERROR (code 500) and asked for more units than remain is
        dropped instead, because some stores report a lack of stock in that way."""
        self.unresolved += [
            each
            for each in self.trades
            if not each.ok
            and (each.meaning.outcome != ERROR or each.quantity <= lookup.meaning.quantity)
        ]
        self.baseline, self.trades = lookup, []

    def explains(self, seen: Call | None = None, stale_s: float = 0) -> bool:
        """Whether the trades are linearizable together with `seen`, which is a rejection or a
        lookup that may be `stale_s` seconds stale. Raises NotChecked."""
        history = [
            Operation("", RESTOCK, "", t.sent, t.received if t.ok else None, OK, quantity=t.change)
            for t in self.unresolved + self.trades
        ]
        if seen:
            since = int(max(seen.sent - stale_s * 1e9, 0))
            outcome = OK if seen.kind == READ else REFUSED
            called = ("", seen.kind, "", since, seen.received, outcome)
            history.append(Operation(*called, quantity=seen.quantity, stock=seen.meaning.quantity))
        found = linearizability.check(history, {"": self.start}, (), 200_000, self.restock)
        if found and not found[0].part:
            raise NotChecked("Too many purchases have an unknown outcome to compute the stock.")
        return not found

    def failure(self, lookup: Call, stale_rule: str) -> Failure:
        """Build the Failure for a lookup that the trades cannot explain. If the lookup shows a
        stock that was correct earlier, the violated rule is `stale_rule` instead of
        "wrong_stock"."""
        done = [each for each in self.trades if each.ok and each.sent < lookup.received]
        change = sum(each.change for each in done)
        message = f"The stock of {lookup.item} was {self.start}"
        if not self.explains() or lookup.meaning.quantity == self.start + change < 0:
            rule, message = "oversold", f"{message}, but the store sold {plural(-change, 'unit')}."
        else:
            rule = stale_rule if self.explains(lookup, math.inf) else "wrong_stock"
            message += (
                f". After {plural(len(done), 'order')} it should be {self.start + change},"
                f" but a lookup returned {lookup.meaning.quantity}."
            )
        unknown = sum(not each.ok for each in self.unresolved + self.trades)
        if unknown and rule != "oversold":
            message += (
                f" {plural(unknown, 'purchase')} with an unknown outcome cannot explain that."
            )
        return Failure(rule, message, self.baseline, *done, lookup)
