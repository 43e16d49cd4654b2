"""Chooses the history to restore, and refuses to guess where a guess could lose orders."""

from collections.abc import Iterable

from emporium.admin.archive.layout import Header, History, Report
from emporium.admin.archive.markers import find_end
from emporium.admin.backup.object_store import Objects
from emporium.core.contracts.rules.attribute_kinds import time_text
from emporium.core.ops.config.archive_target import is_url
from emporium.core.ops.terminal import plural
from emporium.local.errors import LocalError


class NoChoice(LocalError):
    """The operator must choose a history. `reason` says why, without the list of histories."""

    def __init__(self, reason: str, histories: Iterable[str]) -> None:
        super().__init__(
            "\n  ".join([f"{reason}. Its histories are:", *histories]),
            "nothing was changed; choose one with --history ID (in the chart, restore.history)",
        )
        self.reason = reason


class Survey:
    """The histories of an archive. Each archive object starts with a header that describes the
    history so far. `tips` maps each history's name to its newest header, oldest history first.
    `doubts` maps a history's name to the reason why its newest objects may be lost, or why it has
    no header."""

    def __init__(self, objects: Objects) -> None:
        """Raises LocalError."""
        self.objects, tips = objects, {}
        self.doubts: dict[str, str] = {}
        for history in History.all(objects):
            end = find_end(history)
            if end.tip is not None:
                tips[history.name] = end.tip
            if end.doubt and (end.tip or end.markers):
                self.doubts[history.name] = end.doubt
            elif not end.tip and (key := history.any_key()):
                self.doubts[history.name] = f"{objects.url}/{key} is corrupt"
            elif (
                not end.tip and not is_url(objects.url) and "ledger" in objects.names(history.name)
            ):
                self.doubts[history.name] = f"{objects.url}/{history.ledger.prefix} is empty"
        self.tips = dict(sorted(tips.items(), key=lambda each: each[1].origin.rank))

    def names(self) -> list[str]:
        """The names of all histories. Raises LocalError if there is none."""
        if names := list(self.tips | self.doubts):
            return names
        raise LocalError(
            f"{self.objects.url}: no archive found",
            "pass the target of `emporium up --archive`, and name any history with --history",
        )

    def choose(self, name: str, until: int, warn: Report) -> str:
        """Return the name of the history to restore: `name` if it is given, or else the store's
        history at the time `until` (0: at the end of the archive). Warns of each other history that
        is newer or has other rows. Raises NoChoice, and other kinds of LocalError."""
        names = self.names()
        if name:
            doubt = "" if name in self.tips else f"there is no readable history {name!r}"
        elif len(self.tips) < len(names):
            doubt = "a history is unreadable"
        else:
            name, doubt = self._current(until)
        if doubt:
            raise NoChoice(f"{self.objects.url}: {doubt}", map(self.describe, names))
        for number, other in enumerate(names):
            is_included = other in self.tips and self._includes(name, other)
            if number > names.index(name) or not is_included:
                effect = "it has no other changes" if is_included else "reconcile its other changes"
                warn(f"not restoring history {self.describe(other)}; {effect}")
        return name

    def rivals(self, name: str, began: int) -> list[str]:
        """List the histories, other than `name`, that have changes, and whose stores were still
        running after the time `began`.

        Another history is excluded if `name` has all its rows and a later clock reset, because
        times before and after a reset are not comparable.
        """
        reset_row = self.tips[name].origin.reset_row if name in self.tips else 0
        return [
            other
            for other, tip in self.tips.items()
            if other != name and tip.is_used and max(tip.stamp, tip.complete or tip.written) > began
            if not (tip.last < reset_row and self._includes(name, other))
        ]

    def continuation(self, name: str) -> str:
        """Among the history `name` and all later histories, return the first that includes every
        change of the others. Empty if they conflict, or if a history is unreadable."""
        names = list(self.tips)
        if name not in names or self.doubts.keys() - self.tips.keys():
            return ""
        later = names[names.index(name) :]
        complete = (each for each in later if all(self._includes(each, other) for other in later))
        return next(complete, "")

    def describe(self, name: str) -> str:
        """A one-line description that helps the operator to choose between histories."""
        details = []
        if tip := self.tips.get(name):
            details += [plural(tip.orders, "order"), f"began at {time_text(tip.origin.time)}"]
            if tip.stamp:
                details.append(f"last change at {time_text(tip.stamp)}")
            if tip.is_partial:
                details.append(f"incomplete with {tip.last:,} of at least {tip.origin.rows:,} rows")
            else:
                details.append(f"complete until {time_text(tip.complete_until)}")
        return f"{name}: {', '.join(filter(None, [*details, self.doubts.get(name)]))}"

    def _current(self, until: int) -> tuple[str, str]:
        """Return the history that the store most likely had at the time `until`, and any reason to
        doubt that choice."""
        tips = self.tips
        used = [name for name, tip in tips.items() if tip.is_used or self._may_be_cut(name)]
        begun = [name for name in used if not until or _may_have_begun(tips[name], until)]
        *earlier, name = begun or used[:1] or list(tips)[-1:]
        tip = tips[name]
        if tip.is_partial:
            return name, f"history {name} is incomplete"
        if set(earlier) & set(self.rivals(name, tip.origin.time)):
            return name, f"another store still ran after history {name} began"
        # The chosen history must contain every change of the earlier histories. The exception is a
        # history of release 0.3.0, which has no `complete` timestamp: it is accepted if it began
        # with restored rows (`inherited`), and has added rows since.
        if tip.complete is not None or not tip.last > tip.origin.inherited > 0:
            for other in sorted(earlier, key=lambda each: -tips[each].orders):
                if not self._includes(name, other):
                    return name, f"history {name} may lack changes of history {other}"
        return name, ""

    def _may_be_cut(self, name: str) -> bool:
        return name in self.doubts and self.tips[name].complete is not None

    def _includes(self, name: str, other: str) -> bool:
        """Whether the ledger of `name` is known to have every change of `other`."""
        tip, its = self.tips[name], self.tips[other]
        if other != name and (self._may_be_cut(other) or its.is_partial):
            return False
        if not its.is_used or its.chain == tip.chain:
            return True
        return its.last < tip.last and History(self.objects, name).chain_at(its.last) == its.chain


def _may_have_begun(tip: Header, time: int) -> bool:
    was_set_back = 0 < (tip.complete or 0) < tip.origin.time
    return tip.origin.time <= time or was_set_back
