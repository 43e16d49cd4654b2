"""`logs`: show the logs of a store's processes, or its audit log."""

import argparse
import re
import time
from pathlib import Path

from emporium.cli.selection.options import KUBERNETES, Use, declare
from emporium.cli.selection.release import release_of
from emporium.cli.shared import audit, pod_logs
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, chosen_names, folder_of
from emporium.core.contracts.roles import GROUPS
from emporium.core.contracts.rules.text import in_a_line
from emporium.core.ops.config.arguments import whole_number
from emporium.local.errors import LocalError, NoStoreError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher, last_lines

FOLLOW_S = 0.2
DEFAULT_LINES = 20
_line_count = whole_number(0, 100_000)


class _LinesOrNamespace(argparse.Action):
    """`-n` is the number of lines, as in `tail`, or the namespace, as in the other commands."""

    def __call__(
        self, _parser: object, arguments: argparse.Namespace, value: object, _flag: object = None
    ) -> None:
        setattr(arguments, "lines" if isinstance(value, int) else "namespace", value)


def _number_or_name(text: str) -> int | str:
    return _line_count(text) if re.fullmatch(r"[-+]?[0-9.]*", text) else text


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("logs")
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
        type=_line_count,
        metavar="N",
        help="number of recent lines to show from each log (default: 20; with --audit, all)",
    )
    parser.add_argument(
        "-n",
        action=_LinesOrNamespace,
        type=_number_or_name,
        dest="lines",
        metavar="N|NAMESPACE",
        help="short for --lines with a number, and for --namespace with a name (default: none)",
    )
    parser.add_argument(
        "--audit", action="store_true", help="show who changed or exported what, as one log"
    )
    declare(parser, Use(writes=False), "data", *KUBERNETES, namespace={"short": ()})
    parser.set_defaults(run=show_logs)


def show_logs(arguments: argparse.Namespace, console: Console) -> int:
    """Print the end of each log file, even if the store has stopped. With `--follow`, keep printing
    new lines."""
    release = release_of(arguments)
    if arguments.audit:
        if arguments.names and not release:
            named = _log_files(folder_of(arguments), arguments.names)
            arguments.names = [path.stem for path in named]
        return audit.show(arguments, release, console)
    count = DEFAULT_LINES if arguments.lines is None else arguments.lines
    if release:
        return pod_logs.show(arguments, release, count, console)
    paths = _log_files(folder_of(arguments), arguments.names)
    width = max(len(path.stem) for path in paths)
    positions = {path: path.stat().st_size for path in paths}
    for path in paths:
        for line in last_lines(path, count):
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
            raise NoStoreError(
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
