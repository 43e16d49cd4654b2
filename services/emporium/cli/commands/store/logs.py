"""`logs`: show the logs of a store's processes, or its audit log."""

import argparse
import time
from pathlib import Path

from emporium.cli.selection.options import KUBERNETES, Use, declare
from emporium.cli.selection.release import release_of
from emporium.cli.shared import audit
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, chosen_names, folder_of
from emporium.core.contracts.roles import GROUPS
from emporium.core.contracts.rules.text import in_a_line
from emporium.core.ops.config.arguments import whole_number
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher, last_lines

FOLLOW_S = 0.2


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("logs", help="show process logs")
    parser.add_argument(
        "names",
        metavar="ROLE-ID",
        nargs="*",
        help="a process (catalog-0), a whole role (catalog) or a group's leader (catalog-leader)"
        " (default: all)",
    )
    parser.add_argument(
        "--follow", "-f", action="store_true", help="keep printing new lines until interrupted"
    )
    parser.add_argument(
        "--lines",
        "-n",
        type=whole_number(0, 100_000),
        metavar="N",
        help="number of recent lines to show from each log (default: 20; with --audit, all)",
    )
    parser.add_argument(
        "--audit", action="store_true", help="show who changed or exported what, as one log"
    )
    declare(parser, Use(writes=False), "data", *KUBERNETES, namespace={"short": ()})
    parser.set_defaults(run=show_logs)


def show_logs(arguments: argparse.Namespace, console: Console) -> int:
    """Print the end of each log file, even if the store has stopped. With `--follow`, keep printing
    new lines."""
    if arguments.audit:
        release = release_of(arguments)
        if arguments.names and not release:
            named = _log_files(folder_of(arguments), arguments.names)
            arguments.names = [path.stem for path in named]
        return audit.show(arguments, release, console)
    if arguments.namespace:
        raise CommandLineError("--namespace requires --audit; use `kubectl logs` for other lines")
    paths = _log_files(folder_of(arguments), arguments.names)
    width = max(len(path.stem) for path in paths)
    positions = {path: path.stat().st_size for path in paths}
    for path in paths:
        for line in last_lines(path, 20 if arguments.lines is None else arguments.lines):
            _show(console, path, line, width, len(paths))
    while arguments.follow:
        for path in paths:
            positions[path], added = read_added(path, positions[path])
            for line in added:
                _show(console, path, line, width, len(paths))
        time.sleep(FOLLOW_S)
    return 0


def _show(console: Console, path: Path, line: str, width: int, count: int) -> None:
    prefix = console.paint(f"{path.stem:<{width}}", "blue") + "  " if count > 1 else ""
    console.line(prefix + in_a_line(line))


def _log_files(store: StoreFolder, words: list[str]) -> list[Path]:
    """The logs that the words select, as in `chosen_names`. Only a leader needs a running store."""
    folder = store.root / "logs"
    present = sorted(folder.glob("*.log")) if folder.is_dir() else []
    if not words:
        if not present:
            raise LocalError(
                f"there are no logs in {folder}", "pass the store's directory with --data DIR"
            )
        return present
    found: list[Path] = []
    for word in words:
        name = word
        if word in {f"{role}-leader" for role in GROUPS}:
            (name,) = chosen_names(Launcher.running(store), [word])
        paths = [path for path in present if name in (path.stem, path.stem.rpartition("-")[0])]
        if not paths and (word != "cache" or set(words) == {"cache"}):
            known = ", ".join(path.stem for path in present) or "none"
            raise LocalError(
                f"there is no log for {name!r} in {folder}", f"available logs: {known}"
            )
        found += paths
    return list(dict.fromkeys(found))


def read_added(path: Path, position: int) -> tuple[int, list[str]]:
    """Read the complete lines after the byte offset `position`. Returns the offset for the next
    call, and the lines. A truncated file is read from its start."""
    with path.open("rb") as file:
        if path.stat().st_size < position:
            position = 0
        file.seek(position)
        data = file.read()
    end = data.rfind(b"\n") + 1
    return position + end, data[:end].decode("utf-8", "replace").splitlines()
