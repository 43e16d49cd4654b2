"""Finds replicas whose disks were rolled back to a group that an operator has since replaced."""

from collections.abc import Iterable, Mapping
from typing import Any

from emporium.admin.inspect.quarantine import outline, quarantined
from emporium.core.contracts.health.commands import RECOVER_CATALOG
from emporium.core.contracts.roles import GROUPS
from emporium.core.storage.sqlite_access import connect_read_only
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder


def outdated(groups: Mapping[str, str], superseded: set[str]) -> set[str]:
    """Name the replicas whose group id is in `superseded`, the groups that an operator has
    replaced. The result is empty unless another replica is in a current group. `groups` has the
    group id of each replica."""
    successors = {*groups.values()} - superseded - {""}
    return {name for name, group in groups.items() if group in superseded and successors}


def outdated_text(names: Iterable[str]) -> str:
    """Say that these replicas have superseded data."""
    return f"the data of {', '.join(sorted(names))} predates a restore or force-new"


def require_current_majorities(folder: StoreFolder, store: Mapping[str, Any]) -> None:
    """Raise LocalError if a superseded group has a majority. `store` is the store.json."""
    names = set[str]()
    for role in GROUPS:
        paths = [folder.replica(f"{role}-{number}") for number in range(int(store[role]))]
        if replaced := {each for path in paths for each in quarantined(path, connect_read_only)[1]}:
            groups = {path.name: outline(path, connect_read_only).group for path in paths}
            if 2 * len(old := outdated(groups, replaced)) > len(paths):
                names |= old
    if names:
        raise LocalError(
            f"{outdated_text(names)}; as a majority, they could sell the same stock again",
            f"keep every replica's directory, and run {folder.command(RECOVER_CATALOG)},"
            " which repairs both groups",
        )
