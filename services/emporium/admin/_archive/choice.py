"""Chooses the history to restore, and refuses to guess where a guess could lose orders."""

from __future__ import annotations

from emporium.admin._archive.layout import Header, History, Say
from emporium.admin._backup.object_store import Objects
from emporium.contracts._attribute_kinds import time_text
from emporium.local.errors import LocalError
from emporium.ops.terminal import plural


def choose(objects: Objects, name: str, until: int, warn: Say) -> tuple[str, dict[str, Header]]:
    """The history called `name`, or else the store's history at the time `until` (0: at the end),
    and the newest header of every history. Raises LocalError."""
    tips, unreadable = survey(objects)
    listing = [_describe(*each) for each in tips.items()] + list(unreadable.values())
    if not listing:
        raise LocalError(
            f"{objects.url}: no archive found", "pass a backup file, or the target of `--archive`"
        )
    if name:
        doubt = "" if name in tips else f"there is no readable history {name!r}"
    elif unreadable:
        doubt = "a history is unreadable"
    else:
        name, doubt = _current(tips, until)
    if doubt:
        raise LocalError(
            "\n  ".join([f"{objects.url}: {doubt}. Its histories are:", *listing]),
            "nothing was changed; choose one with --history ID (in the chart, restore.history)",
        )
    if _is_partial(tips[name]):
        warn(_describe(name, tips[name]))
    origin, place = tips[name].origin, list(tips).index(name)
    for number, (other, tip) in enumerate(tips.items()):
        if number > place or (number == place - 1 and tip.last > origin.inherited > 0):
            warn(f"not restoring history {_describe(other, tip)}")
    return name, tips


def survey(objects: Objects) -> tuple[dict[str, Header], dict[str, str]]:
    """The newest header of each history, oldest history first, and a line for each without one."""
    tips, unreadable = {}, {}
    for history in History.all(objects):
        ledger = history.ledger
        tip = ledger.tip() or max(
            filter(None, [run.tip() for run in history.bases().values()]),
            key=lambda each: each.last,
            default=None,
        )
        if tip is not None:
            tips[history.name] = tip
        elif first := next(ledger.firsts(), 0):
            unreadable[history.name] = f"{history.name}: {ledger.key(first)} is corrupt"
    return dict(sorted(tips.items(), key=lambda each: each[1].origin.time)), unreadable


def _current(tips: dict[str, Header], until: int) -> tuple[str, str]:
    """The most likely history, and any reason to doubt it."""
    names = [name for name, tip in tips.items() if not until or tip.origin.time <= until]
    used = [name for name, tip in tips.items() if tip.stamp or _is_partial(tip)]
    *earlier, name = [each for each in names if each in used] or used[:1] or list(tips)[-1:]
    origin = tips[name].origin
    if _is_partial(tips[name]):
        return name, f"history {name} is incomplete"
    if earlier and not origin.inherited:
        return name, f"history {name} was not restored from the earlier ones"
    if any(tips[each].stamp > origin.time for each in earlier):
        return name, f"another store was still in use when history {name} began"
    if earlier and tips[name].last == origin.inherited < tips[earlier[-1]].last:
        return name, f"history {name} is an unused copy of an earlier state"
    return name, ""


def _is_partial(tip: Header) -> bool:
    return tip.last < tip.origin.rows


def _describe(name: str, tip: Header) -> str:
    facts = [plural(tip.orders, "order"), f"began at {time_text(tip.origin.time)}"]
    if tip.stamp:
        facts.append(f"last change at {time_text(tip.stamp)}")
    if _is_partial(tip):
        facts.append(f"incomplete with {tip.last:,} of at least {tip.origin.rows:,} rows")
    return f"{name}: {', '.join(facts)}"
