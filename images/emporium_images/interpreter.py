"""The Python of the base image for buildah: a pinned, optimized build from conda-forge.

No stable Debian release has this version. Only the interpreter, the standard library and their
shared libraries are kept, in the layout of the official image's /usr/local.
"""

import json
import os
import shutil
import tempfile
from pathlib import Path
from typing import Final

from emporium_tools.cache import key_of, provide
from emporium_tools.programs import run

VERSION: Final = "3.15"
PREFIX: Final = "/usr/local"
PACKAGES: Final = (
    f"python={VERSION}.1=*_cp315",  # the build with the GIL
    "bzip2==1.0.8",
    "libexpat==2.8.5",
    "libffi==3.7.0",
    "liblzma==5.8.3",
    "libmpdec==4.0.0",
    "libsqlite==3.54.1",
    "libuuid==2.42.4",
    "libzlib==1.3.2",
    "openssl==3.6.5",
    "zstd==1.5.7",
)
LEFT_OUT: Final = (
    *("__pycache__", "config-*", "ensurepip", "pydoc_data", "site-packages"),
    *("test", "_test*", "_ctypes_test*", "xx*"),
    *("idlelib", "tkinter", "_tkinter*", "turtle*", "curses", "_curses*", "readline.*.so"),
)
"""Patterns of names in the standard library that a service does not need."""
INSTALL_S: Final = 900


def interpreter() -> Path:
    """The directory to copy to PREFIX. Raises ToolError."""
    key = key_of(*PACKAGES, *LEFT_OUT, os.uname().machine)
    return provide(f"python-{key}", f"Python {VERSION} from conda-forge", _install)


def _install(folder: Path) -> None:
    with tempfile.TemporaryDirectory(dir=folder.parent) as temporary:
        environment = Path(temporary) / "environment"
        command = ["micromamba", "create", "--yes", "--quiet", "--no-deps", "--no-pyc"]
        command += [f"--prefix={environment}", f"--relocate-prefix={PREFIX}"]
        run([*command, "--override-channels", "--channel=conda-forge", *PACKAGES], INSTALL_S)
        _copy(environment, folder)
    program = folder / "bin" / f"python{VERSION}"
    libraries = [path for path in folder.glob("lib/**/*.so*") if not path.is_symlink()]
    run(["strip", "--strip-unneeded", program, *libraries], INSTALL_S)  # saves over 40 MB
    for path in (folder, *folder.rglob("*")):
        path.chmod(0o755 if path.is_dir() or path == program else 0o644)  # under any umask
    for name in ("python", "python3"):
        program.with_name(name).symlink_to(program.name)


def _copy(environment: Path, folder: Path) -> None:
    """Copy instead of moving, because the files are hard links into micromamba's cache."""
    library = f"lib/python{VERSION}"
    ignore = shutil.ignore_patterns(*LEFT_OUT)
    shutil.copytree(environment / library, folder / library, ignore=ignore)
    (folder / "bin").mkdir()
    for path in (environment / "bin" / f"python{VERSION}", *environment.glob("lib/*.so.*")):
        shutil.copy(path, folder / path.relative_to(environment), follow_symlinks=False)
    for record in environment.glob("conda-meta/*.json"):
        package = json.loads(record.read_bytes())
        licenses = Path(package["extracted_package_dir"], "info", "licenses")
        if licenses.is_dir():
            shutil.copytree(licenses, folder / "share" / "doc" / package["name"])
