"""Runs an archiver: in the background of `emporium up`, or as the program of the chart's pods."""

import argparse
import contextlib
import os
import shlex
import sys
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final

from emporium.admin.archive.archiver import MAINTENANCE_S, Archiver
from emporium.admin.archive.bases import Retention
from emporium.admin.archive.claimant import Claimant
from emporium.admin.archive.claims import PLACE
from emporium.admin.archive.layout import Report
from emporium.admin.archive.source import CatalogLeader, Source
from emporium.admin.archive.survey import Watch
from emporium.admin.backup.object_store import open_target
from emporium.admin.ca_option import ADJACENT, add_ca_file, ca_file_of
from emporium.admin.public_ports import PublicPorts
from emporium.core.ops.config.arguments import of_kind
from emporium.core.ops.config.setting_kinds import ADDRESSES
from emporium.core.ops.config.settings import SETTINGS
from emporium.core.ops.config.token_files import token_to_send
from emporium.local.errors import LocalError
from emporium.local.interrupts import stop_signals_interrupt

PERIOD_S: Final = 1.0
WAIT_S: Final = 4.0
"""How long `archiving` waits for the first upload at its start, and for the last upload and its
verification at its end."""
OUTAGE_MS: Final = 20_000
"""After this long without any working archiver, even a failing archiver reports that it is ready. A
Kubernetes rollout waits for each new pod to be ready, so it could otherwise never replace the old
archiver pods, which are failing too."""


@contextlib.contextmanager
def archiving(
    source: Source,
    target: str,
    retention: Retention,
    report: Report,
    ended: Report,
    *,
    place: str = "",
    watch: Watch | None = None,
    ready: Callable[[], None] = lambda: None,
    has_stopped: Callable[[], bool] = lambda: False,
) -> Iterator[Archiver]:
    """Archive in the background during the `with` block, and once more at its end. `ended` is then
    called with a message that says whether the archive is complete. `ready` is called once the
    archiver works. `has_stopped` tells at the end whether the store can sell no more. Raises
    LocalError."""
    started, stopping, verified = threading.Event(), threading.Event(), threading.Event()

    def try_report(line: str) -> None:
        with contextlib.suppress(OSError):  # a full or closed output must not stop the archive
            report(f"Archive: {line}")

    def follow() -> None:
        while not stopping.is_set():
            due = time.monotonic() + PERIOD_S
            archiver.sync(copied=ready)
            if archiver.silent_ms >= OUTAGE_MS:
                ready()
            started.set()
            stopping.wait(due - time.monotonic())
        until = time.monotonic() + WAIT_S
        archiver.sync(is_last=True)
        checker.join()
        if _check(archiver, lambda: time.monotonic() > until):
            verified.set()
        with contextlib.suppress(LocalError):  # a successor then watches the archive instead
            if has_stopped():
                archiver.claimant.release()

    with open_target(target) as objects:
        claimant = Claimant(source, objects, place, watch or Watch())
        archiver = Archiver(source, objects, claimant, retention, try_report)
        follower = threading.Thread(target=follow, name="archive", daemon=True)
        checker = threading.Thread(target=_maintain, args=(archiver, stopping), daemon=True)
        checker.start()
        follower.start()
        try:
            started.wait(WAIT_S)
            yield archiver
        finally:
            stopping.set()
            follower.join(WAIT_S)
            if shortfall := archiver.shortfall():
                ended(f"Warning: the archive in {objects.url} {shortfall}.")
            elif verified.is_set():
                ended(f"The archive in {objects.url} has every change, and is verified.")
            else:
                command = f"emporium verify --archive {shlex.quote(objects.url)}"
                ended(f"Every change is uploaded, but not yet verified; run `{command}`.")


def _check(archiver: Archiver, is_cancelled: Callable[[], bool]) -> bool:
    """Run one round of the archiver's maintenance, and return whether it finished without a
    problem."""
    before = archiver.checks
    any(is_cancelled() for _ in archiver.maintain())
    return archiver.checks > before and not archiver.problem


def _maintain(archiver: Archiver, stopping: threading.Event) -> None:
    """Run maintenance every `MAINTENANCE_S`, and sooner after a problem or for a new history."""
    due, delay, history = 0.0, PERIOD_S, None
    while not stopping.wait(PERIOD_S):
        if archiver.is_uploading and (time.monotonic() >= due or archiver.history != history):
            began, history = time.monotonic(), archiver.history
            if _check(archiver, lambda: stopping.wait(PERIOD_S)):
                due, delay = began + MAINTENANCE_S, PERIOD_S
            else:
                delay = min(2 * delay, MAINTENANCE_S)
                due = time.monotonic() + delay


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of `run`."""
    parser.add_argument("target", metavar="TARGET", help="s3://BUCKET/PREFIX or a directory")
    parser.add_argument(
        "--catalog",
        required=True,
        type=of_kind(ADDRESSES),
        metavar="ADDRESSES",
        help="comma-separated public addresses of the catalog replicas (required)",
    )
    tokens = parser.add_mutually_exclusive_group(required=True)
    tokens.add_argument(
        "--token-file",
        metavar="FILE",
        help="file with the operator token, from which the archive token is derived (default:"
        " none; one of the two token files is required)",
    )
    tokens.add_argument(
        "--archive-token-file",
        metavar="FILE",
        help="file with the archive token, which cannot change any data (default: none)",
    )
    add_ca_file(parser, f"{ADJACENT} beside the token file")
    offset = SETTINGS["https_offset"]
    parser.add_argument(
        "--https-offset",
        type=of_kind(offset.kind),
        default=os.environ.get(offset.variable) or offset.default,
        metavar="N",
        help=f"{offset.meaning} (default: ${offset.variable}, or {offset.default})",
    )
    parser.add_argument(
        "--state-file",
        type=Path,
        metavar="FILE",
        help="file to create when the archiver is ready (default: none)",
    )
    for name in ("retention_days", "base_interval_hours"):
        setting = SETTINGS[f"archive_{name}"]
        parser.add_argument(
            f"--{name.replace('_', '-')}",
            type=of_kind(setting.kind),
            default=setting.default,
            metavar="N",
            help=f"{setting.meaning} (default: %(default)s)",
        )


def run(given: argparse.Namespace, report: Report) -> int:
    """Archive until a stop signal. Raises LocalError."""
    path = given.token_file or given.archive_token_file or ""
    try:
        token_to_send(path)
    except (OSError, UnicodeError) as error:
        option = "--archive-token-file" if given.token_file is None else "--token-file"
        raise LocalError(f"cannot read {option} {path}: {error}") from None
    state = given.state_file
    if state and (state.is_dir() or not os.access(state.parent, os.W_OK)):
        raise LocalError(f"--state-file {state} must be a file in a writable directory")
    ca_file = ca_file_of(given, path)
    source = CatalogLeader(
        lambda: given.catalog,
        lambda: token_to_send(path),
        ports=PublicPorts(ca_file, given.https_offset if ca_file else 0),
        derive=bool(given.token_file),
    )
    retention = Retention(given.retention_days, given.base_interval_hours)
    place = os.environ.get(PLACE, "")

    def ready() -> None:
        with contextlib.suppress(OSError):  # it is retried, so keep archiving
            if state and not state.exists():
                state.touch()

    with (
        contextlib.suppress(KeyboardInterrupt),
        stop_signals_interrupt(),
        archiving(source, given.target, retention, report, report, place=place, ready=ready),
    ):
        while True:
            time.sleep(PERIOD_S)
    return 0


def main() -> None:
    """Archive as the command line says, until a signal arrives."""
    parser = argparse.ArgumentParser(prog="archiver")
    add_arguments(parser)
    try:
        run(parser.parse_args(), lambda line: print(line, file=sys.stderr, flush=True))
    except LocalError as error:
        sys.exit(str(error))
