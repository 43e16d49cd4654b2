"""The base image for buildah: Debian's essential packages. `interpreter` adds Python.

mmdebstrap creates it from the machine's own Debian sources, without documentation, locales and
caches. Files have the time 0 and are sorted by name, so that the same packages give the same image.
"""

import os
import re
import shutil
import tarfile
from pathlib import Path
from typing import Final

from emporium_tools.cache import key_of, provide
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

SUITE: Final = "bookworm"
PACKAGES: Final = ("usr-is-merged", "media-types")
HOOKS: Final = Path("/usr/share/mmdebstrap/hooks/merged-usr")
KEYRING: Final = Path("/usr/share/keyrings/debian-archive-keyring.gpg")
"""mmdebstrap needs it, but Ubuntu does not install it with mmdebstrap."""
LEFT_OUT: Final = (
    "path-exclude=/usr/share/man/*",
    "path-exclude=/usr/share/doc/*",
    "path-include=/usr/share/doc/*/copyright",
    "path-exclude=/usr/share/locale/*",
    "path-exclude=/usr/share/info/*",
    "path-exclude=/usr/lib/*/gconv/*",
)
EMPTIED: Final = (
    'rm -rf "$1"/var/lib/apt/lists/* "$1"/var/cache/* "$1"/var/log/* "$1"/tmp/*'
    ' "$1"/etc/resolv.conf "$1"/etc/hostname'
)
SOURCES: Final = (
    Path("/etc/apt/sources.list.d/debian.sources"),
    Path("/etc/apt/sources.list"),
)
MMDEBSTRAP_S: Final = 1800
INSTALL: Final = "run `make cluster-packages` as root on Debian, or start Docker"
ROOT_FILES: Final = "rootfs.tar"


def can_build() -> bool:
    """Whether this machine has the programs and keys that make the base image and its Python."""
    return KEYRING.exists() and all(map(shutil.which, ("mmdebstrap", "micromamba", "strip")))


def base_root() -> Path:
    """The folder with the root file system as a tar."""
    return _root(PACKAGES)


def _root(packages: tuple[str, ...]) -> Path:
    """The same with other packages."""
    if not can_build():
        needed = "mmdebstrap, debian-archive-keyring, strip and micromamba"
        raise ToolError(f"the base image requires {needed}; {INSTALL}")
    sources = _sources()
    listed = sources.read_bytes() if sources else b""
    key = key_of(SUITE, *packages, *LEFT_OUT, EMPTIED, os.uname().machine, listed)
    return provide(f"base-{key}", "the base image", lambda path: _make(path, packages, sources))


def _sources() -> Path | None:
    """The machine's own list of Debian's sources, if it is for this suite."""
    for path in SOURCES:
        if path.is_file() and re.search(rf"\b{SUITE}\b", path.read_text("utf-8")):
            return path
    return None


def _make(folder: Path, packages: tuple[str, ...], sources: Path | None) -> None:
    raw = folder / "raw.tar"
    command: list[str | Path] = ["nice", "-n", "19", "mmdebstrap", "--variant=essential"]
    command += [f"--hook-dir={HOOKS}", f"--include={','.join(packages)}"]
    command += [f"--dpkgopt={line}" for line in LEFT_OUT]
    command += ['--aptopt=APT::Install-Recommends "false"', f"--customize-hook={EMPTIED}"]
    # The hook deletes mmdebstrap's apt configuration, so a later apt would clean the host instead.
    command += ["--skip=cleanup/apt"]
    command += [SUITE, raw, *([sources] if sources else [])]
    run(command, MMDEBSTRAP_S, env={**os.environ, "SOURCE_DATE_EPOCH": "0"})
    with tarfile.open(raw) as given:
        _rewrite(given, folder / ROOT_FILES)
    raw.unlink()


def _rewrite(given: tarfile.TarFile, target: Path) -> None:
    """Copy the files without devices, sorted by name, with the time 0."""
    with tarfile.open(target, "w", format=tarfile.PAX_FORMAT) as out:
        for member in sorted(given.getmembers(), key=lambda each: each.name):
            if member.name.startswith("./dev/") or member.isdev():
                continue
            member.mtime = 0
            member.pax_headers = {}
            out.addfile(member, given.extractfile(member) if member.isreg() else None)
