"""Takes an archive's base backups, and deletes the objects that they supersede.

A base backup is read from the store, so it also repairs the loss of any earlier object.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import chain, pairwise, takewhile
from typing import Final, NamedTuple

from emporium.admin._archive.layout import VERSION, BadObject, Header, History, Say
from emporium.admin._archive.source import (
    OBJECT_CHARACTERS,
    OtherHistory,
    Source,
    next_object,
    read_after,
)

HOUR_MS: Final = 3_600_000


class Retention(NamedTuple):
    """How long superseded objects are kept, and how often a base backup is taken."""

    days: int
    base_interval_hours: int


def maintain(
    source: Source, history: History, retention: Retention, say: Say, *, read_back: bool = False
) -> Iterator[None]:
    """Do what is due, if the store continues `history`. Yields after each large object, so that the
    caller sets the pace. Any archiver can resume or share the work. `read_back` also verifies
    every object that a restore would read. Raises LocalError."""
    tip = history.ledger.marker()
    if tip is None or tip.last < tip.origin.rows:
        return
    try:
        now = read_after(source, history, tip.last, tip.chain).now
    except OtherHistory:
        return
    tips = {rows: run.tip() for rows, run in history.bases().items()}
    complete = {rows: each.written for rows, each in tips.items() if each and each.last == rows}
    newest = max(tips, default=0)
    written = max((each.written for each in tips.values() if each), default=tip.origin.time)
    if tip.last > newest and now - written >= retention.base_interval_hours * HOUR_MS:
        newest = tip.last
    elif not newest or newest in complete:
        try:
            yield from _check(history, newest, tip.last, read_back=read_back)
        except BadObject as error:
            say(f"{error}; taking a new base backup")
            read_after(source, history, tip.last, tip.chain)
            newest = max(newest, tip.last)
            if complete.pop(newest, None) is not None:
                history.base(newest).delete()
    if newest and newest not in complete:
        yield from _copy(source, history, tip, newest)
        say(f"base backup of {newest:,} rows is complete")
    old = [rows for rows, time in complete.items() if now - time >= retention.days * 24 * HOUR_MS]
    if old:
        yield from _prune(history, max(old), tips, say)


def _check(history: History, base: int, last: int, *, read_back: bool) -> Iterator[None]:
    """Check a base backup (0: none) and the ledger from there to row `last`. Deletions and expiry
    rules take the oldest objects first, so a listing detects most losses. Raises BadObject."""
    previous, characters = "", 0
    for run, after, end in ((history.base(base), 0, base), (history.ledger, base, last)):
        if end <= after:
            continue
        run.expect(after + 1)
        for rows in run.read(previous, end) if read_back else ():
            previous, characters = rows[-1], characters + sum(map(len, rows))
            if characters >= OBJECT_CHARACTERS:
                characters = 0
                yield


def _copy(source: Source, history: History, like: Header, rows: int) -> Iterator[None]:
    run, start = history.base(rows), Header(VERSION, like.origin, like.store, like.store.base)
    taken = -1
    while (tip := run.tip() or start).last < rows:
        if tip.last == taken:
            raise BadObject(f"{history.objects.url}/{run.key(taken + 1)} is corrupt")
        header, texts = next_object(source, history, tip, rows)
        read_after(source, history, like.last, like.chain)  # the store may have been replaced
        run.append(header, texts)
        taken = tip.last
        yield


def _prune(history: History, rows: int, bases: Iterable[int], say: Say) -> Iterator[None]:
    """Delete what the base backup of `rows` rows supersedes, after reading it back. The ledger
    keeps the object with that row, so that it is never empty."""

    def superseded() -> Iterator[int]:
        covered = takewhile(lambda first: first <= rows, history.ledger.firsts())
        return (first for first, _ in pairwise(covered))

    older = [history.base(length) for length in bases if length < rows]
    if not any(chain(older, superseded())):
        return
    yield from _check(history, rows, rows, read_back=True)
    for run in older:
        run.delete()
    history.objects.delete(map(history.ledger.key, superseded()))
    say(f"deleted the objects that the base backup of {rows:,} rows supersedes")
