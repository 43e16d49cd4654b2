"""Describes a store for store.json, and checks that existing data matches the description."""

from typing import Any

from emporium.core.contracts.roles import GROUPS
from emporium.core.migrations import store_files
from emporium.local import modes
from emporium.local.errors import LocalError, NoStoreError
from emporium.local.folder import StoreFolder, read_store
from emporium.local.layout import Plan


def preset_record(design: str | None) -> dict[str, str]:
    """The part of store.json that names the course design."""
    return {"like": design} if design else {}


def check_same_store(
    existing: dict[str, Any] | None, requested: dict[str, Any], folder: StoreFolder
) -> None:
    """Raise LocalError if the existing data has other replica counts or modes, or another edition
    or preset. Options cannot override the voters and items that are already in the replicas'
    journals."""
    if existing is None:
        return
    if existing.get("format") == store_files.FORMAT:  # this old format did not record the preset
        existing = preset_record(requested.get("like")) | existing
    existing = {"like": "none"} | modes.as_record(modes.recorded(existing)) | existing
    different = [name for name in requested if existing.get(name) != requested[name]]
    if different:
        ways = []
        if not {"edition", "like"} & set(different):  # no command can change these two
            ways = [modes.OTHER_MODE] if any(name.endswith("_mode") for name in different) else []
            ways += [
                _way_to(folder, role, existing, requested) for role in GROUPS if role in different
            ]
        raise LocalError(
            f"the store in {folder.root} has {_listed(existing, different)}, but the options"
            f" specify {_listed(requested, different)}",
            "; ".join(["use matching options, or choose another directory with --data", *ways]),
        )


def _way_to(
    folder: StoreFolder, role: str, existing: dict[str, Any], requested: dict[str, Any]
) -> str:
    """The commands that change the number of replicas of a role."""
    has, wanted = int(existing[role]), int(requested[role])
    action, ids = ("add", range(has, wanted)) if wanted > has else ("remove", range(wanted, has))
    commands = [folder.command(f"group {action} {role} {replica}") for replica in ids]
    return f"to change to {wanted}, start the store and run {', then '.join(commands)}"


def _listed(content: dict[str, Any], names: list[str]) -> str:
    return ", ".join(
        f"{'preset' if name == 'like' else name} {content.get(name)}" for name in names
    )


def describe(plan: Plan) -> dict[str, Any]:
    """The settings of a launch plan that the stored data depends on, as store.json records them."""
    counts = plan.counts()
    return {
        "edition": plan.edition,
        **{role: counts[role] for role in GROUPS},
        **modes.as_record(plan.modes()),
    }


def store_in(folder: StoreFolder) -> dict[str, Any]:
    """The store.json of the store in `folder`. Raises LocalError when there is no store."""
    store = read_store(folder)
    if store is None:
        raise NoStoreError(f"there is no store in {folder.root}", folder.start_hint())
    return store
