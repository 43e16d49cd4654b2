"""The audit log in the CLI: the lines of commands, and `logs --audit`, which merges all lines."""

from __future__ import annotations

import argparse
import gzip
import heapq
import json
import os
import sys
import tempfile
import time
from collections import deque
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from emporium.admin._inspect.standalone import StandaloneFolder
from emporium.admin._local_store.description import store_in
from emporium.cli._selection.stored_data import data_of
from emporium.cli._shared.console import Console
from emporium.cli._shared.options import folder_of
from emporium.contracts._rules.text import in_a_line
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.folder import StoreFolder
from emporium.ops._paths import exists
from emporium.ops.telemetry import _audit_log

if TYPE_CHECKING:
    from emporium.admin._backup.pods import Pods

_FOLLOW_S: Final = 0.2


def record(folder: StoreFolder, message: str, **fields: object) -> None:
    """Add the line of a command that has worked on a store's files. It goes to standard error if
    they belong to another user, whose processes could not write beside it."""
    if not (isinstance(folder, StandaloneFolder) or exists(folder.output)):
        return  # a copy that has never run
    output = next(filter(_is_own, _outputs(folder)), "")
    if not (output or exists(folder.output)) and _is_own(folder.root):
        output = folder.output
    user = os.environ.get("SUDO_USER") or os.environ.get("USER") or os.geteuid()
    _audit_log.AuditLog("cli", 0, str(output)).write(message, [{"user": user, **fields}])


def _outputs(folder: StoreFolder) -> list[Path]:
    return [*(folder.outputs() if isinstance(folder, StandaloneFolder) else ()), folder.output]


def _is_own(directory: Path) -> bool:
    return os.access(directory, os.W_OK) and directory.stat().st_uid == os.geteuid()


def show(arguments: argparse.Namespace, release: Pods | None, console: Console) -> int:
    """Print the lines. The exit status is 1 if a pod's log is missing from them."""
    names = arguments.names or ["*"]
    if release:
        if arguments.follow or arguments.names:
            raise CommandLineError("--namespace takes neither --follow nor names of processes")
        with tempfile.TemporaryDirectory() as directory:
            complete = _download(release, Path(directory))
            _print(list(Path(directory).iterdir()), arguments.lines, console)
        return 0 if complete else 1
    if not (folder := folder_of(arguments)).token():
        folder = data_of(arguments)
        if not isinstance(folder, StandaloneFolder):
            store_in(folder)
    # A process that cannot write its audit file falls back to its log.
    places = (
        *(each.resolve() / _audit_log.DIRECTORY for each in _outputs(folder)),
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
            # A renamed file keeps its inode, while a copy has nothing new.
            start = before.get(now.st_ino, 0 if path.suffix == ".log" else now.st_size)
            if path.suffix != ".gz":
                for line in _read(path, start if start <= now.st_size else 0, now.st_size):
                    console.line(in_a_line(line))
            positions[now.st_ino] = now.st_size
    return 0


def _print(paths: list[Path], count: int | None, console: Console) -> dict[int, int]:
    """Print a write's start only if it has no outcome. Returns the bytes read, by inode."""
    stats = {path: path.stat() for path in paths}

    def merged() -> Iterator[str]:
        logs = (_read(path, 0, each.st_size) for path, each in stats.items())
        return heapq.merge(*logs, key=lambda line: line.partition(" ")[0])

    shown = _audit_log.unfinished(merged()) | {""}
    lines = (line for line in merged() if _audit_log.started_request(line) in shown)
    for line in lines if count is None else deque(lines, count):
        console.line(in_a_line(line))
    return {each.st_ino: each.st_size for each in stats.values()}


def _read(path: Path, start: int, end: int) -> Iterator[str]:
    """The audit lines that begin between two offsets, or all those of a compressed file."""
    compressed = path.suffix == ".gz"
    try:
        with gzip.open(path) if compressed else path.open("rb") as file:
            file.seek(start)
            while (compressed or file.tell() < end) and (line := file.readline()):
                if _audit_log.LINE.match(text := line.decode(errors="replace")):
                    yield text.rstrip("\n")
    except (OSError, EOFError) as error:
        raise LocalError(f"cannot read {path}: {error}") from None


def _download(release: Pods, directory: Path) -> bool:
    """Save the logs that Kubernetes still has, and say how far back they reach."""
    notes, beginnings = Console(sys.stderr), []
    selector = release.selector("backup")
    pods = json.loads(release.run("get", "pods", "-l", selector, "-o", "json"))["items"]
    complete = True
    for pod in pods:
        name, statuses = pod["metadata"]["name"], pod["status"].get("containerStatuses", ())
        role = pod["metadata"]["labels"]["app.kubernetes.io/component"]
        if role == "backup" and pod["status"].get("phase") not in ("Succeeded", "Failed"):
            continue
        own: dict[str, Any] = next((each for each in statuses if each["name"] == role), {})
        restarted = own.get("restartCount") and "waiting" not in own["state"]
        for flags in ([], ["--previous"]) if restarted else ([],):
            with (directory / f"{name}{len(flags)}").open("w+b") as file:
                try:
                    release.run("logs", name, "-c", role, *flags, out=file)
                except LocalError as error:
                    notes.line(f"Not included: {error}")
                    complete = False
                file.seek(0)
                if not flags and role != "backup":
                    times = (line.split()[0][5:] for line in file if line.startswith(b"time="))
                    beginnings.append(next(times, b"").decode())
    since = max(beginnings, default="") or "now"
    notes.line(f"Lines of deleted pods, and lines before {since}, may be only in your log system.")
    return complete and bool(beginnings)
