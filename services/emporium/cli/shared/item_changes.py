"""Shows the preview of item writes, and gets consent for the harmful ones."""

import argparse
import json
import sys
from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final

from emporium.admin.importing.store_items import (
    StoreItems,
    Version,
    fields_in,
    judged,
)
from emporium.cli.selection.advice import complete
from emporium.cli.shared.confirmation import NEEDS_YES, require_yes
from emporium.cli.shared.console import Console
from emporium.client.http_client import Client, StoreError
from emporium.core.contracts.preview.prediction import Fields
from emporium.core.contracts.preview.records import Effect, Preview, PreviewedItem, ValueChange
from emporium.core.contracts.rules.attributes import ITEM_KINDS
from emporium.core.contracts.rules.price_decimals import DEFAULT_DECIMALS
from emporium.core.contracts.rules.prices import format_price
from emporium.core.contracts.rules.supply_rules import choice_rule, limit_problem, missing_choices
from emporium.local.errors import CommandLineError, LocalError

MAX_SHOWN: Final = 100
_MAX_EFFECTS: Final = 20


def warn(texts: Iterable[str]) -> None:
    """Print warnings on standard error."""
    for text in texts:
        Console(sys.stderr).line(f"warning: {complete(text)}", "yellow")


def review(
    arguments: argparse.Namespace,
    console: Console,
    store: Client,
    changes: Sequence[Fields],
    *,
    decimals: int = DEFAULT_DECIMALS,
    is_new: bool = False,
) -> None:
    """Show the preview of a command's changes, the first of which names its item, and ask if they
    are harmful. Only a change of a price needs `decimals`. Raises StoreError and LocalError."""
    items, name = StoreItems(store), changes[0]["item"]

    def versions(names: list[str]) -> dict[str, Version]:
        try:
            return items.versions(names)
        except StoreError:  # the preview then assumes that the items have orders
            return {}

    def judge() -> Preview:
        used = {*(changes[0].get("uses") or ())}
        stored = items.related(changes[0])
        if is_new == (name in stored) or used - stored.keys():
            return Preview([], [], {})  # the store rejects the write, and names the cause
        if problem := limit_problem({} if is_new else fields_in(stored[name]), changes[0]):
            raise LocalError(f"{name}: {' '.join(problem)}", "nothing was changed")
        before = {x: fields_in(stored[x]) for x in stored.keys() & {name, *used}}
        for _, goods in missing_choices(before, changes):
            raise LocalError(
                f"{name}: uses {choice_rule(goods)}",
                "nothing was changed; pass --deduct to deduct them, and for a gift then run"
                f" `emporium edit-item {goods} --no-deduct-earlier-sales`",
            )
        return judged(stored, changes, versions)

    shown = judge()
    asks = is_harmful(shown) and not arguments.yes
    # The command prints the item afterwards. With a key, it may only repeat an applied change.
    if (is_new or vars(arguments).get("key")) and not asks:
        shown.changes = []
    show(shown, arguments, console, decimals, asks=asks)
    if asks:
        confirm(shown, judge)


def is_harmful(preview: Preview) -> bool:
    """Whether the changes need consent, even in a script."""
    return any(each.harmful for each in preview.effects)


def at_terminal() -> bool:
    """Whether a person can see the preview and answer."""
    return all(each and each.isatty() for each in (sys.stdin, sys.stdout, sys.stderr))


def show(
    preview: Preview, arguments: argparse.Namespace, console: Console, decimals: int, *, asks: bool
) -> None:
    """Print the changes and their effects. With --json, only the warnings are printed, unless the
    command `asks`."""
    if asks or not arguments.json:
        out = Console(sys.stderr) if arguments.json else console
        changes = sorted(preview.changes, key=lambda each: each.is_new)
        if rows := [_row(each, preview, decimals) for each in changes[:MAX_SHOWN]]:
            out.table(("action", "item", "available", "values"), rows)
        notes = [f"note: {each.text}" for each in preview.effects if not each.harmful]
        if more := len(changes[MAX_SHOWN:]):
            out.line(f"  and {more:,} more; --dry-run --json lists all")
        for text in _first(notes):
            out.line(text)
    harmful = (each for each in preview.effects if each.harmful)
    warn(_first([x.text + (x.command and f"; see `{x.command}`") for x in harmful]))


def _first(texts: list[str]) -> list[str]:
    more = len(texts[_MAX_EFFECTS:])
    return texts[:_MAX_EFFECTS] + [f"and {more:,} more; --dry-run --json lists all"] * bool(more)


def _row(change: PreviewedItem, preview: Preview, decimals: int) -> tuple[str, ...]:
    def step(name: str, value: ValueChange) -> str:
        shown = [value.new] if change.is_new or value.old == value.new else [value.old, value.new]
        return " -> ".join(_text(name, each, decimals) for each in shown)

    values = ", ".join(f"{name} {step(name, each)}" for name, each in change.values.items())
    action = "create" if change.is_new else "update"
    return action, change.item, step("available", preview.available[change.item]), values


def _text(name: str, value: Any, decimals: int) -> str:
    if value is None:
        return "none"
    if kind := ITEM_KINDS.get(name):
        return kind.shown(kind.from_json(value))
    if name == "price":
        return format_price(value, decimals)
    return json.dumps(value, ensure_ascii=False)


def confirm(shown: Preview, judge_again: Callable[[], Preview]) -> None:
    """Ask for consent, and then check that the preview still holds. Raises LocalError."""
    if not at_terminal():
        raise CommandLineError("the changes have warnings", NEEDS_YES)
    require_yes(Console(sys.stderr), "write", "Write these changes?")
    now = judge_again()
    known = {_harm(each) for each in shown.effects}
    news = [each.text for each in now.effects if each.harmful and _harm(each) not in known]
    before, after = map(_values, (shown, now))
    news += [f"{x} has changed" for x in sorted({*before, *after}) if before.get(x) != after.get(x)]
    if news:
        raise LocalError(
            "\n  ".join(["the preview is outdated, so nothing was written", *_first(news)]),
            "run the command again",
        )


def _harm(effect: Effect) -> object:
    # The text of this effect has the current stock, which sales lower while the user reads.
    return (effect.kind, *effect.items) if effect.kind == "units_resold" else effect.text


def _values(preview: Preview) -> dict[str, object]:
    """The changes by item. Sales change the stock, so only its difference must stay the same."""
    return {
        each.item: {
            name: value.new - (value.old or 0) if name == "stock" else value
            for name, value in each.values.items()
        }
        for each in preview.changes
    }
