"""`logs --namespace`: print the events in the logs of a store's pods."""

import argparse
import json
import shlex
import sys
import tempfile
from collections import deque

from emporium.cli.selection.release import name_of, pods_hint
from emporium.cli.shared.console import Console
from emporium.core.contracts.rules.text import in_a_line
from emporium.local.errors import CommandLineError, LocalError
lazy from emporium.admin.backup.pods import Pods


def show(arguments: argparse.Namespace, release: Pods, count: int, console: Console) -> int:
    """Print the last `count` events of each chosen pod. The exit status is 1 if a log could not be
    read. Raises LocalError."""
    selector = release.selector()
    if arguments.follow:
        command = release.command("logs", "-f", "--prefix", "--max-log-requests=50", "-l", selector)
        raise CommandLineError("--namespace cannot follow logs", f"run `{shlex.join(command)}`")
    names = _chosen(release, selector, arguments.names)
    width, status = max(map(len, names)), 0
    for name in names:
        try:
            lines = _last_events(release, name, count)
        except LocalError as error:
            Console(sys.stderr).line(f"Not included: {error}")
            lines, status = [], 1
        prefix = console.paint(f"{name:<{width}}", "blue") + "  " if len(names) > 1 else ""
        for line in lines:
            console.line(prefix + in_a_line(line))
    return status


def _chosen(release: Pods, selector: str, words: list[str]) -> list[str]:
    """The processes, such as `catalog-0`, that the words select by process, pod or role."""
    pods = json.loads(release.run("get", "pods", "-l", selector, "-o", "json"))["items"]
    prefix = f"{release.store}-"
    present = sorted(pod["metadata"]["name"].removeprefix(prefix) for pod in pods)
    if not present:
        raise LocalError(f"{name_of(release)} has no pods", pods_hint(release))
    found: list[str] = []
    for word in words:
        names = [n for n in present if word in (n, prefix + n, n.rpartition("-")[0])]
        if not names:
            hint = f"choose a role or one of {', '.join(present)}; `emporium status` shows leaders"
            raise LocalError(f"{name_of(release)} has no pod {word!r}", hint)
        found += names
    return list(dict.fromkeys(found)) or present


def _last_events(release: Pods, name: str, count: int) -> list[str]:
    """A pod's log is mostly its activity log, which is left out. A process that failed before its
    first event gets all its lines."""
    with tempfile.TemporaryFile() as file:
        release.run("logs", f"{release.store}-{name}", "-c", name.rpartition("-")[0], out=file)
        file.seek(0)
        lines = deque((line for line in file if line.startswith(b"time=")), count)
        file.seek(0)
        lines = lines or deque(file, count)
    return [line.decode(errors="replace").rstrip("\n") for line in lines]
