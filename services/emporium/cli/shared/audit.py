"""`logs --audit`: merge the audit lines of all processes and commands, and print them."""

import argparse
import heapq
import sys
import tempfile
import time
from collections import deque
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from emporium.admin.audit_files import download, output_directories, read_lines
from emporium.admin.inspect.standalone import StandaloneFolder
from emporium.admin.local_store.description import store_in
from emporium.cli.selection.stored_data import data_of
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import folder_of
from emporium.core.contracts.rules.text import in_a_line
from emporium.core.ops.telemetry import audit_log
from emporium.local.errors import CommandLineError
lazy from emporium.admin.backup.pods import Pods

_FOLLOW_S: Final = 0.2


def show(arguments: argparse.Namespace, release: Pods | None, console: Console) -> int:
    """Print the merged audit log. The exit status is 1 if a pod's log could not be read."""
    names = arguments.names or ["*"]
    if release:
        if arguments.follow or arguments.names:
            raise CommandLineError("--namespace takes neither --follow nor names of processes")
        with tempfile.TemporaryDirectory() as directory:
            complete = download(release, Path(directory), Console(sys.stderr).line)
            _print(list(Path(directory).iterdir()), arguments.lines, console)
        return 0 if complete else 1
    if not (folder := folder_of(arguments)).token():
        folder = data_of(arguments)
        if not isinstance(folder, StandaloneFolder):
            store_in(folder)
    # Search the ordinary log files too: a process writes its audit lines there if it cannot write
    # its audit file.
    places = (
        *(each.resolve() / audit_log.DIRECTORY for each in output_directories(folder)),
        folder.root / "logs",
    )

    def files() -> list[Path]:
        found = {path for at in places for name in names for path in at.glob(f"{name}.log*")}
        return sorted(filter(Path.is_file, found))

    positions = _print(files(), arguments.lines, console)
    while arguments.follow:
        time.sleep(_FOLLOW_S)
        before, positions = positions, {}
        for path in files():
            now = path.stat()
            # Positions are keyed by inode, so they survive a log rotation that renames a file. A
            # rotated file with a new inode is a copy of lines already shown, so it is skipped.
            start = before.get(now.st_ino, 0 if path.suffix == ".log" else now.st_size)
            if path.suffix != ".gz":
                for line in read_lines(path, start if start <= now.st_size else 0, now.st_size):
                    console.line(in_a_line(line))
            positions[now.st_ino] = now.st_size
    return 0


def _print(paths: list[Path], count: int | None, console: Console) -> dict[int, int]:
    """Print the audit lines in time order. The line that marks the start of a write is shown only
    if no outcome was logged. Returns the number of bytes read from each inode."""
    stats = {path: path.stat() for path in paths}

    def merged() -> Iterator[str]:
        logs = (read_lines(path, 0, each.st_size) for path, each in stats.items())
        return heapq.merge(*logs, key=lambda line: line.partition(" ")[0])

    shown = audit_log.unfinished(merged()) | {""}
    lines = (line for line in merged() if audit_log.started_request(line) in shown)
    for line in lines if count is None else deque(lines, count):
        console.line(in_a_line(line))
    return {each.st_ino: each.st_size for each in stats.values()}
