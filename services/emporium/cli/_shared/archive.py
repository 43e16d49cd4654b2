"""Connects `up`, `restore` and `verify` to a local store's archive."""

from __future__ import annotations

import argparse
import contextlib
import signal
from collections.abc import Iterator

from emporium.admin._archive import program
from emporium.admin._archive.bases import Retention
from emporium.admin._archive.proofs import place_proofs
from emporium.admin._archive.source import CatalogLeader
from emporium.admin._archive.verify import verify_archive
from emporium.admin._backup.object_store import open_target
from emporium.admin._backup.store_backup import portable_settings
from emporium.admin._inspect.findings import Finding
from emporium.cli._shared.console import Console
from emporium.local import processes
from emporium.local.folder import StoreFolder, read_json
from emporium.local.launcher import KILL_WAIT_S, Launcher
from emporium.ops.config.settings import SETTINGS, Address


@contextlib.contextmanager
def while_up(launcher: Launcher, like: str, console: Console) -> Iterator[None]:
    """Archive the store of `up`, if it has a target. The block then ends by stopping the frontends,
    so that the archive gets their last orders."""
    chosen = dict(launcher.plan.settings)
    target, days, hours = (
        chosen.get(SETTINGS[name].name, SETTINGS[name].default)
        for name in ("archive", "archive_retention_days", "archive_base_interval_hours")
    )
    folder = launcher.folder
    if not target:
        folder.archive_state_file.unlink(missing_ok=True)
        yield
        return
    token = launcher.folder.token()

    def current_token() -> str:
        nonlocal token
        token = launcher.folder.token() or token  # the data directory may have been deleted
        return token

    def say(line: str) -> None:
        console.line(f"Archive: {line}")

    def ended(line: str) -> None:
        for write in (folder.archive_result_file.write_text, console.line):
            with contextlib.suppress(OSError):
                write(line)

    source = CatalogLeader(
        lambda: [Address(each.host, each.port) for each in launcher.plan.of("catalog")],
        current_token,
        {"like": like, "settings": portable_settings(launcher.folder)},
    )
    retention = Retention(int(days), int(hours))
    with program.archiving(source, target, retention, folder.archive_state_file, say, ended):
        yield
        frontends = [key for name, key in launcher.keys().items() if name.startswith("frontend")]
        for key in frontends:
            processes.signal_leader(key, signal.SIGTERM)
        processes.wait_gone(frontends, KILL_WAIT_S)


def place_archive_end(target: str, folder: StoreFolder, console: Console) -> bool:
    """`place_proofs` for a stopped store."""
    replicas = sorted(folder.root.glob("replicas/catalog-[0-9]"))
    return place_proofs(target, replicas, lambda line: console.line(line, "yellow"))


def chooses_in_archive(arguments: argparse.Namespace) -> bool:
    """Whether `--until` or `--history` selects a point in an archive."""
    return bool(getattr(arguments, "until", 0) or getattr(arguments, "history", ""))


def archive_of(folder: StoreFolder) -> str:
    """The archive target of the store's last run, or an empty string."""
    return str((read_json(folder.settings_file) or {}).get("ARCHIVE", ""))


def findings(arguments: argparse.Namespace, console: Console) -> list[Finding]:
    """The result of `verify --archive`. Raises LocalError."""
    with open_target(arguments.archive, patient=True) as objects:
        console.line(f"Checking the hash chain in {objects.url}, and replaying it.")
        if not arguments.all:
            console.line("Objects that a base backup supersedes are checked only with --all.")
        return verify_archive(
            objects,
            console.progress,
            until=arguments.until,
            history=arguments.history,
            every_object=arguments.all,
        )
