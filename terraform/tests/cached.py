"""Tools that the tests need and `make` doesn't install; each is made once, in the user's cache
folder."""

import fcntl
import hashlib
import os
import platform
import shutil
import sys
import time
from pathlib import Path
from typing import Final

from emporium_tools.built import built_tool
from emporium_tools.programs import run

ROOT: Final = Path(__file__).resolve().parents[2]
STAND_IN: Final = "aws-stand-in"
CHECKOV: Final = "checkov"
STAMP: Final = "installed"
BUILD_S: Final = 1800


def folder() -> Path:
    """$XDG_CACHE_HOME/emporium/terraform, or below ~/.cache."""
    home = os.environ.get("XDG_CACHE_HOME", "")
    return (Path(home) if home else Path.home() / ".cache") / "emporium" / "terraform"


def programs(name: str) -> Path:
    """The folder of the programs that requirements/NAME.txt installs. Raises ToolError.

    Its name has a hash of that file and of the Python version, so that a changed lock is installed
    anew.
    """
    lock = ROOT / "requirements" / f"{name}.txt"
    python = f"{sys.implementation.cache_tag} {platform.machine()} {sys.base_prefix}"
    digest = hashlib.sha256(python.encode() + lock.read_bytes()).hexdigest()[:12]
    place = folder() / f"{name}-{digest}"
    place.parent.mkdir(parents=True, exist_ok=True)
    with (folder() / f"{name}.lock").open("w") as guard:
        fcntl.flock(guard, fcntl.LOCK_EX)
        if not (place / STAMP).exists():
            _install(place, lock)
    return place / "bin"


def tool(name: str) -> Path:
    """A pinned tool, installed on first use. Raises ToolError."""
    return built_tool(name, BUILD_S)


def _install(place: Path, lock: Path) -> None:
    """Create a virtual environment; the stamp is written last."""
    print(f"  installing requirements/{lock.name} (once) ...", flush=True)
    started = time.monotonic()
    shutil.rmtree(place, ignore_errors=True)
    # The base interpreter, which outlives a rebuilt .venv.
    base = getattr(sys, "_base_executable", sys.executable)
    run([base, "-m", "venv", place], BUILD_S)
    pip = (str(place / "bin" / "python"), "-m", "pip", "--disable-pip-version-check", "install")
    # Few of the installed modules are ever imported, and compiling them all dominates the time.
    run([*pip, "--quiet", "--no-compile", "--require-hashes", "--requirement", lock], BUILD_S)
    (place / STAMP).touch()
    print(f"  installed in {time.monotonic() - started:.0f} s", flush=True)
