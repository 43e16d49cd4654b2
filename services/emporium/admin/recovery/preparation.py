"""Decides whether `group force-new` makes a new plan or finishes an interrupted run."""

from collections.abc import Callable
from functools import partial
from typing import Any

from emporium.admin.recovery import force_new, new_group
from emporium.admin.recovery.force_new_report import explain
from emporium.core.storage.row_table import Progress
from emporium.local.folder import StoreFolder


def prepare_force_new(
    folder: StoreFolder,
    role: str,
    describe: Callable[[StoreFolder], dict[str, Any]],
    progress: Progress,
) -> tuple[list[str], Callable[[], list[str]]]:
    """Return the lines that describe the planned recovery, and a function that performs it. That
    function either replaces the group or finishes an interrupted run. `describe` reads the
    store.json of a data directory."""
    unfinished = new_group.unfinished(folder, role)
    if unfinished is not None and unfinished.source is not None:
        text = (
            f"An earlier run was interrupted. It would be finished from the new {role} state in"
            f" {unfinished.source.name}."
        )
        return [text], unfinished.finish
    store = describe(folder) if unfinished is None else unfinished.store
    plan = force_new.make_plan(folder, role, store, progress)
    return explain(plan), partial(force_new.force_new, plan, progress)
