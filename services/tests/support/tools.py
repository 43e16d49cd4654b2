"""Programs and packages that only some tests need. Each is installed at its first use."""

import fcntl
from functools import cache
from pathlib import Path

from emporium_tools.built import built_tool
from emporium_tools.programs import run
from tests.support.repository import ROOT

INSTALL_S = 3600


@cache
def tool(name: str) -> Path:
    """A pinned program of `emporium_tools.install`."""
    return built_tool(name, INSTALL_S)


@cache
def installed(name: str) -> Path:
    """The directory that the Makefile's rule `build/NAME/installed` fills."""
    with (ROOT / "Makefile").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # another worker may need the same directory
        run(["make", f"build/{name}/installed"], INSTALL_S, cwd=ROOT)
    return ROOT / "build" / name
