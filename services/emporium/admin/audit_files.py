"""Writes the audit lines of commands, and reads audit lines from files and from pods."""

import gzip
import json
import os
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from emporium.admin.inspect.standalone import StandaloneFolder
from emporium.core.ops.paths import exists
from emporium.core.ops.telemetry import audit_log
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
lazy from emporium.admin.backup.pods import Pods


def record(folder: StoreFolder, message: str, **fields: object) -> None:
    """Write an audit line for a command that has worked on a store's files.

    If the files belong to another user, the line goes to standard error, because that user's
    processes could not write to an audit directory that this command created.
    """
    if not (isinstance(folder, StandaloneFolder) or exists(folder.output)):
        return  # this is a copy of a store's data that has never been started
    output = next(filter(_is_own, output_directories(folder)), "")
    if not (output or exists(folder.output)) and _is_own(folder.root):
        output = folder.output
    user = os.environ.get("SUDO_USER") or os.environ.get("USER") or os.geteuid()
    audit_log.AuditLog("cli", 0, str(output)).write(message, [{"user": user, **fields}])


def output_directories(folder: StoreFolder) -> list[Path]:
    """The directories below which the store's processes write their audit files."""
    return [*(folder.outputs() if isinstance(folder, StandaloneFolder) else ()), folder.output]


def _is_own(directory: Path) -> bool:
    return os.access(directory, os.W_OK) and directory.stat().st_uid == os.geteuid()


def read_lines(path: Path, start: int, end: int) -> Iterator[str]:
    """Yield a file's audit lines that begin between the byte offsets `start` and `end`. For a
    compressed file, `end` is ignored."""
    compressed = path.suffix == ".gz"
    try:
        with gzip.open(path) if compressed else path.open("rb") as file:
            file.seek(start)
            while (compressed or file.tell() < end) and (line := file.readline()):
                if audit_log.LINE.match(text := line.decode(errors="replace")):
                    yield text.rstrip("\n")
    except (OSError, EOFError) as error:
        raise LocalError(f"cannot read {path}: {error}") from None


def download(release: Pods, directory: Path, note: Callable[[str], None]) -> bool:
    """Save the pod logs that Kubernetes still has, and tell `note` how far back they reach. Returns
    whether logs were found and all of them could be read."""
    beginnings = []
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
                    note(f"Not included: {error}")
                    complete = False
                file.seek(0)
                if not flags and role != "backup":
                    times = (line.split()[0][5:] for line in file if line.startswith(b"time="))
                    beginnings.append(next(times, b"").decode())
    since = max(beginnings, default="") or "now"
    note(f"Lines of deleted pods, and lines before {since}, may be only in your log system.")
    return complete and bool(beginnings)
