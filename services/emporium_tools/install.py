"""Chooses the source of each external tool: conda-forge if possible, otherwise a Go build."""

import shutil
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from emporium_tools import cache, conda_forge, go_build, signals
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

TOOLS: Final = tuple(
    sorted({*conda_forge.PACKAGES, *go_build.PROGRAMS, go_build.OPENAPI, "promtool"})
)
APT_S: Final = 300


def provide(name: str) -> Path:
    """The path of a tool, installed into the user's cache at first use. Raises ToolError."""
    if name not in TOOLS:
        raise ToolError(f"unknown tool {name!r}", f"allowed: {' '.join(TOOLS)}")
    if installed := conda_forge.provide(name):
        return installed
    if name != "promtool":
        return go_build.provide(name)
    return Path(shutil.which(name) or cache.provide(name, name, _unpack_promtool) / name)


def _unpack_promtool(target: Path) -> None:
    """Unpack Debian's package: installing it would start a server, and conda-forge's package
    `prometheus` has no promtool."""
    with tempfile.TemporaryDirectory(prefix="emporium-promtool-") as name:
        folder = Path(name)
        (folder / "lists" / "partial").mkdir(parents=True)
        # The machine's own lists may be empty.
        apt = ("apt-get", "-q", "-o", f"Dir::State::lists={folder}/lists")
        for command in (("update",), ("download", "prometheus")):
            run((*apt, *command), APT_S, cwd=folder)
        (package,) = folder.glob("prometheus_*.deb")
        run(("dpkg-deb", "--extract", package, folder), APT_S)
        shutil.copy(folder / "usr" / "bin" / "promtool", target)


def main(names: Sequence[str]) -> int:
    """Print the path of each tool. Returns the exit status."""
    signals.unwind()
    try:
        for name in names:
            print(provide(name))
    except ToolError as error:
        print(f"tools: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
