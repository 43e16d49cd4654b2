"""Checks an archive by restoring it to a temporary directory, without modifying it."""

import tempfile
from collections.abc import Iterator
from itertools import islice
from pathlib import Path
from typing import Final

from emporium.admin.archive.choice import NoChoice, choose
from emporium.admin.archive.layout import BadObject, History, MissingObject, Run, read_header
from emporium.admin.archive.ownership import Archive
from emporium.admin.archive.restore import read_history
from emporium.admin.archive.survey import describe, survey
from emporium.admin.backup.object_store import Objects, StorageError
from emporium.admin.backup.store_backup import Progress
from emporium.admin.inspect.findings import Finding
from emporium.admin.inspect.rules import broken_rules
from emporium.core.contracts.rules.attribute_kinds import time_text
from emporium.core.ops.terminal import plural
from emporium.local.errors import LocalError

RESTORE: Final = "restore"
MAX_NAMED: Final = 20  # the most bad objects that are listed per history


def verify_archive(
    objects: Objects,
    progress: Progress,
    *,
    until: int = 0,
    history: str = "",
    every_object: bool = False,
) -> list[Finding]:
    """Check the history that a restore would take, and return the findings. The other histories are
    checked only with `every_object`, or if there is no choice. The last finding says whether a
    restore with the same options succeeds. Raises LocalError if the archive cannot be reached."""
    progress(f"reading {objects.url}")
    archive, findings, restorable, chosen = survey(objects), [], set(), ""
    try:
        chosen = choose(archive, history, until)
    except NoChoice as error:
        verdict = f"would stop: {error.reason}; choose one with --history ID"
    for name in [history] if history in archive.histories else archive.histories:
        if chosen not in ("", name) and not (every_object and name in archive.tips):
            detail = describe(archive, name).removeprefix(f"{name}: ")
            findings.append(Finding(f"{name} skipped", passed=True, detail=detail))
            continue
        result, *flaws = _replay(objects, archive, name, until * (name == chosen), progress)
        found = History(objects, name)
        bad = _bad_objects(found, progress, scan=every_object or bool(flaws) or not result.passed)
        reported = "".join(each.detail for each in (result, *flaws))
        flaws += [_wrong(name, text) for text in islice(bad, MAX_NAMED) if text not in reported]
        findings += [result, *flaws[:MAX_NAMED]]
        if result.passed:
            restorable.add(name)
    progress("")
    if chosen:
        verdict = f"would {'restore' if chosen in restorable else 'fail in'} history {chosen}"
    return [*findings, Finding(RESTORE, chosen in restorable, verdict)]


def _wrong(name: str, detail: str) -> Finding:
    return Finding(name, passed=False, detail=detail)


def _replay(
    objects: Objects, archive: Archive, name: str, until: int, progress: Progress
) -> list[Finding]:
    """Restore the history `name` to a temporary directory. Returns a finding with the outcome,
    followed by a failed finding for each warning."""
    if name not in archive.tips:
        return [_wrong(name, archive.doubts.get(name, "it was claimed, but has no objects"))]
    warnings: list[str] = []
    with tempfile.TemporaryDirectory(prefix="emporium-verify-") as scratch:
        try:
            found = read_history(
                objects, archive, name, Path(scratch), warnings.append, progress, until
            )
        except StorageError:
            raise
        except LocalError as error:
            hint = error.hint.removeprefix("nothing was changed").lstrip("; ")
            orders = plural(archive.tips[name].orders, "order")
            return [_wrong(name, f"{orders}, not restorable: {error}{hint and '; '}{hint}")]
    warnings += broken_rules(found.backup.catalog.head)
    last = min(filter(None, [until, found.tip.complete_until]))
    text = plural(found.backup.orders("catalog"), "order")
    text += f", restorable from {time_text(found.earliest)} to {time_text(last)}"
    return [Finding(name, passed=True, detail=text), *(_wrong(name, each) for each in warnings)]


def _bad_objects(history: History, progress: Progress, *, scan: bool) -> Iterator[str]:
    """Describe bad objects, including those that a restore never reads. Objects with rows are read
    only with `scan`."""
    try:
        read_header(history.objects, history.ledger.key())
    except BadObject as error:
        yield str(error)
    if scan:
        bases = history.bases()
        for run in bases.values():
            yield from _scan(run, 0, progress)
        # Retention deletes the ledger objects whose rows are in the oldest base backup (a second
        # copy of the first rows), so do not report those objects as missing.
        pruned = min(min(bases, default=0), next(history.ledger.firsts(), 1) - 1)
        yield from _scan(history.ledger, pruned, progress)


def _scan(run: Run, start: int, progress: Progress) -> Iterator[str]:
    done: int | None = start  # the last row read; None after a corrupt object
    previous = ""
    for first, data in run.download(run.firsts()):
        progress(f"reading {run.key(first)}")
        if done is not None and first > done + 1:
            yield str(MissingObject(run.objects, run.key(done + 1)))
        try:
            rows = run.rows(first, data)
            if previous and done == first - 1:
                run.check(first, previous, rows)
            else:
                run.check(first, rows[0], rows[1:])
            if first + len(rows) - 1 > (done or 0):
                previous, done = rows[-1], first + len(rows) - 1
        except BadObject as error:
            previous, done = "", None
            yield str(error)
