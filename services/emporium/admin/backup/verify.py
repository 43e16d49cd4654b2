"""Checks a backup file by restoring it to a temporary directory, with one replica per group."""

import tempfile
from dataclasses import replace
from pathlib import Path
from typing import Final

from emporium.admin.backup.store_backup import Progress, read_store_backup, restore
from emporium.admin.inspect.findings import Finding
from emporium.admin.inspect.verify import check_files, read_groups
from emporium.contracts.edition import SHOP
from emporium.core.contracts.roles import GROUPS
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.private_format import is_private

RESTORABLE: Final = "the backup can be restored"


def verify_backup(path: Path, progress: Progress) -> list[Finding]:
    """Whether the restore succeeds, followed by the findings about the restored store."""
    with tempfile.TemporaryDirectory(prefix="emporium-verify-") as scratch:
        folder = StoreFolder(Path(scratch))
        try:
            backup = read_store_backup(path, progress)
            restore(folder, replace(backup, replicas=dict.fromkeys(GROUPS, 1)), {}, progress)
        except LocalError as error:
            progress("")
            return [Finding(RESTORABLE, passed=False, detail=str(error))]
        names = {role: [f"{role}-0"] for role in GROUPS}
        logs = read_groups(folder, names, progress, every_row=False)
        findings = check_files(folder, logs, progress, compare=True)
    # Before 0.9.0, no checksum covers these values, so show them for the operator to check.
    private = is_private({"PRIVATE": backup.edition == SHOP} | backup.settings)
    access = "private" if private else "not private"
    detail = f"{backup.edition}, {access}, {backup.price_decimals} price decimals, last change at"
    return [Finding(RESTORABLE, passed=True, detail=f"{detail} {backup.made}"), *findings]
