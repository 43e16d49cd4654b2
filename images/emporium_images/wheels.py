"""The locked packages as wheels, so that an image is built without a network."""

import importlib.util
import os
import sys
from pathlib import Path
from typing import Final

from emporium_images.interpreter import VERSION as PYTHON
from emporium_images.source import CLIENT_LOCK, ROOT, SERVICE_LOCK
from emporium_tools.cache import key_of, provide
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

LOCKS: Final = (SERVICE_LOCK, CLIENT_LOCK, ROOT / "images" / "pip.txt")
DOWNLOAD_S: Final = 900
GLIBC: Final = ("2_5", "2_12", "2_17", "2_24", "2_26", "2_27", "2_28", "2_31", "2_34")
"""The glibc versions that wheels name; the base image has 2.36."""


def wheels() -> Path:
    """The folder with the wheels of every image, and pip's own."""
    machine = os.uname().machine
    key = key_of(*(lock.read_bytes() for lock in LOCKS), machine, PYTHON)
    return provide(f"wheels-{key}", "the Python wheels", lambda folder: _download(folder, machine))


def _download(folder: Path, machine: str) -> None:
    """Download the locked packages for the image's Python, whatever Python runs this."""
    if importlib.util.find_spec("pip") is None:
        raise ToolError(
            f"a build without Docker requires pip for {sys.executable}",
            "install it (on Debian and Ubuntu: python3-pip), or start Docker",
        )
    platforms = [f"manylinux_{version}_{machine}" for version in GLIBC]
    platforms += [f"manylinux{year}_{machine}" for year in ("2010", "2014")]
    command = [sys.executable, "-m", "pip", "download", "--quiet", "--disable-pip-version-check"]
    command += ["--no-deps", "--only-binary", ":all:", "--require-hashes"]
    command += ["--implementation", "cp", "--python-version", PYTHON]
    command += [f"--abi={abi}" for abi in ("cp" + PYTHON.replace(".", ""), "abi3", "none")]
    command += [f"--platform={each}" for each in platforms]
    for lock in LOCKS:
        run([*command, "--dest", str(folder), "-r", str(lock)], DOWNLOAD_S)


def pip_wheel(folder: Path) -> str:
    """The name of pip's own wheel."""
    return next(path.name for path in folder.glob("pip-*.whl"))
