"""Finds the data directory for commands that read journals directly, such as `backup`."""

import argparse
import sys
from typing import Any

from emporium.admin.inspect.standalone import (
    DEFAULT_ROOT,
    StandaloneFolder,
    find_standalone,
    replica_directories,
)
from emporium.admin.local_store.description import store_in
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import folder_of
from emporium.core.ops.paths import exists
from emporium.local.folder import StoreFolder


def data_of(arguments: argparse.Namespace) -> StoreFolder:
    """The store that `up` created in the data directory. If there is none, look for replicas that
    were started by hand: in `--data` if it is given, and otherwise in ./data."""
    folder = folder_of(arguments)
    if not exists(folder.store_file):
        return find_standalone(folder.root if arguments.data else DEFAULT_ROOT) or folder
    if not arguments.data and replica_directories(DEFAULT_ROOT):
        Console(sys.stderr).line(
            f"Using {folder.root}. For manually started services, add --data {DEFAULT_ROOT}.",
            "yellow",
        )
    return folder


def description_of(folder: StoreFolder) -> dict[str, Any]:
    """The contents of store.json, or the same fields for replicas that were started by hand. Raises
    LocalError."""
    return folder.description() if isinstance(folder, StandaloneFolder) else store_in(folder)
