"""Extracts earlier releases from git history, for compatibility tests."""

import subprocess
import tempfile
from pathlib import Path

from emporium_tools.cache import cache_folder
from emporium_tools.errors import ToolError

_ROOT = Path(__file__).resolve().parents[2]


def checkout(commit: str) -> Path:
    """A cached directory with the files of `commit`. Raises ToolError without git history."""
    target = cache_folder("releases") / commit
    if target.is_dir():
        return target
    with tempfile.TemporaryDirectory(dir=target.parent) as scratch:
        archive, tree = Path(scratch, "release.tar"), Path(scratch, "tree")
        tree.mkdir()
        try:
            for command in (
                ["git", "-C", str(_ROOT), "archive", "--output", str(archive), commit],
                ["tar", "-xf", str(archive), "-C", str(tree)],
            ):
                subprocess.run(command, check=True, capture_output=True)
        except (OSError, subprocess.CalledProcessError) as error:
            raise ToolError(
                f"cannot extract release {commit}: this needs git and the repository's full"
                " history (git fetch --unshallow)"
            ) from error
        try:
            tree.rename(target)
        except OSError:
            if not target.is_dir():  # otherwise a concurrent test has extracted it
                raise
    return target
