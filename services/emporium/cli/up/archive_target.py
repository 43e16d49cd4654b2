"""Compares a store with its archive before `up` starts it, and restores a lost store."""

import argparse
import contextlib
import os
import shlex
from functools import partial
from pathlib import Path

from emporium.admin.archive import claims
from emporium.admin.archive.choice import NoChoice
from emporium.admin.archive.layout import is_of_group
from emporium.admin.archive.local_store import missing_changes
from emporium.admin.archive.ownership import Action, Archive, Store
from emporium.admin.archive.starting import (
    NOT_COMPARED,
    OwnerRunning,
    await_turn,
    place_proofs,
    stopped_store,
    survey_in_time,
)
from emporium.admin.archive.survey import MOUNTED, NoArchiveError, Watch, expect_mounted, survey
from emporium.admin.backup.object_store import open_target
from emporium.admin.backup.scratch import remove_abandoned
from emporium.admin.backup.store_backup import HAD_ARCHIVE, check_stopped
from emporium.admin.backup.unfinished import is_empty, mark_if_empty, restoring, unmark
from emporium.cli.shared.archive import archive_of
from emporium.cli.shared.confirmation import can_ask, require_yes
from emporium.cli.shared.console import Console
from emporium.cli.shared.restoring import backup_from, place
from emporium.cli.up.arguments import RequestedStore
from emporium.cli.up.settings import chosen_settings
from emporium.core.ops.errors import FatalError
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.folder import StoreFolder, read_json
from emporium.local.place import place_of


class ArchiveCheck:
    """The steps of one start. The archiver continues its `watch`. Methods raise LocalError."""

    def __init__(
        self, arguments: argparse.Namespace, folder: StoreFolder, console: Console
    ) -> None:
        self._arguments, self._folder, self._console = arguments, folder, console
        self._target = chosen_settings(arguments, os.environ, folder).get("ARCHIVE", "")
        self._archive: Archive | None = None
        self._catalogs: list[Path] = []
        self.watch = Watch()

    def restore_lost_store(self) -> None:
        """Restore the archive if it has a store, and the data directory has none."""
        folder, target = self._folder, self._target
        remove_abandoned(folder.root)
        if not target or not is_empty(folder):
            return
        check_stopped(folder)
        with open_target(target, patient=True) as objects:
            try:
                expect_mounted(objects)
            except NoArchiveError as error:
                self._create(error, may_ask=not folder.was_used())
            _, verdict = await_turn(partial(survey, objects), None, self.watch, self._console.line)
        if verdict.action is Action.SELL and (not folder.restoring_file.exists() or unmark(folder)):
            return
        mark_if_empty(folder)
        try:
            with restoring(folder), backup_from(target, folder, self._console) as backup:
                place(folder, backup, self._arguments.mode, self._console)
        except NoChoice as error:
            command = folder.command(f"restore {shlex.quote(target)} --history ID")
            raise LocalError(str(error), f"choose one with {command}, and start again") from None

    def await_former_owner(self, requested: RequestedStore) -> None:
        """Refuse to start a store with data beside a running owner of its archive."""
        folder, target, settings = self._folder, self._target, read_json(self._folder.settings_file)
        if not target and self._arguments.archive is None and HAD_ARCHIVE in (settings or {}):
            raise CommandLineError(
                f"{folder.root} was restored from a store that may have had an archive",
                "add --archive TARGET if it replaces that store, or --archive '' for a drill",
            )
        self._catalogs = [folder.replica(each.name) for each in requested.plan.of("catalog")]
        if not (target and requested.existing):
            return
        store, before = stopped_store(self._catalogs, place_of(folder).id), archive_of(folder)
        if before not in ("", target) and (missing := self._left_behind(before, store)):
            raise LocalError(missing, "keep that --archive until they are restored or given up")
        try:
            self._compare(store)
        except LocalError as error:
            if isinstance(error, OwnerRunning):
                raise
            if isinstance(error, NoArchiveError) and target != before:
                self._create(error, may_ask=True)
                self.await_former_owner(requested)
            else:
                risk = "If another store has replaced this one, it sells the same seats."
                self._console.line(f"Warning: {NOT_COMPARED}: {error}. {risk}", "yellow")

    def place_proofs(self) -> None:
        """Keep the catalog from selling before the archive's state allows it."""
        for directory in self._catalogs if self._target else ():
            try:
                place_proofs(self._archive, directory, place_of(self._folder).id)
            except (FatalError, OSError) as error:  # the replica then fails for the same reason
                self._console.line(f"Warning: {NOT_COMPARED}: {error}", "yellow")

    def _left_behind(self, before: str, store: Store) -> str:
        """The changes that the store lacks of its former archive, if it has a history there."""
        with contextlib.suppress(LocalError):
            if any(is_of_group(name, store.group) for name in survey_in_time(before).histories):
                return missing_changes(before, self._folder)
        return ""

    def _compare(self, store: Store) -> None:
        read = partial(survey_in_time, self._target)
        self._archive, verdict = await_turn(read, store, self.watch, self._console.line)
        if verdict.is_owner and self._archive.claim and self._archive.claim.stopped:
            # It sells from its first moment, so no other store may take it for stopped.
            with open_target(self._target) as objects:
                claims.succeed(objects, self._archive.number, self._archive.claim)
            self._archive, _ = await_turn(read, store, self.watch, self._console.line)

    def _create(self, error: NoArchiveError, *, may_ask: bool) -> None:
        """Create the archive's directory if the operator agrees. Otherwise raise `error`."""
        if not (may_ask and can_ask()):
            raise error
        require_yes(
            self._console,
            "start",
            f"{self._target} has no archive, so this creates one. If it should have one, its seats"
            " would be sold again: mount the archive's volume, or correct the path.",
        )
        with open_target(self._target) as objects:
            objects.put(MOUNTED, b"")
