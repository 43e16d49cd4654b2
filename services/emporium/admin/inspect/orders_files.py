"""Compares the order CSV files that the replicas write under `output/`."""

import hashlib
import time
from collections.abc import Iterable, Mapping
from pathlib import Path

from emporium.admin.inspect.findings import Finding
from emporium.core.ops.config.csv_directory import output_directory
from emporium.local.folder import StoreFolder

EQUAL_S = 20.0
POLL_S = 0.2
# A file changes at most twice after the last purchase. So if polling sees this many different
# versions of it, the store is still selling.
GROWING_VERSIONS = 4


def compare_orders_files(
    folder: StoreFolder, names: list[str], file: str, *, running: bool
) -> list[Finding]:
    """Compare the order CSV files of the replicas `names`, in a store created by `emporium up`."""
    paths = {name: output_directory(folder.output, name) / file for name in names}
    return compare_files(paths, file, running=running)


def compare_files(paths: Mapping[str, Path], file: str, *, running: bool) -> list[Finding]:
    """Compare the replicas' files called `file` by their SHA-256.

    They become equal within moments while all replicas run. A killed replica leaves an older file,
    which is not an error. Files that keep growing are compared where they overlap. Returns no
    finding if there are no files.
    """
    title = f"{file} across replicas"
    versions: dict[str, set[str]] = {name: set() for name in paths}
    deadline = time.monotonic() + (EQUAL_S if running else 0.0)
    while True:
        hashes = {name: sha256_of(path) for name, path in paths.items() if path.exists()}
        equal = len(set(hashes.values())) <= 1 and len(hashes) in (0, len(paths))
        if equal or time.monotonic() >= deadline:
            break
        for name, digest in hashes.items():
            versions[name].add(digest)
        if min(map(len, versions.values())) >= GROWING_VERSIONS and _agree(paths.values()):
            return [Finding(title, passed=True, detail="still growing; equal where they overlap")]
        time.sleep(POLL_S)
    if not hashes:
        return []
    detail = ", ".join(f"{name} {text}" for name, text in hashes.items())
    if equal:
        detail = f"identical on {len(hashes)} replicas: sha256 {next(iter(hashes.values()))}"
    elif not running:
        detail = f"they differ, as after a kill; `emporium export` writes all orders ({detail})"
    return [Finding(title, equal or not running, detail)]


def _agree(paths: Iterable[Path]) -> bool:
    """Whether each file is a prefix of the longest one."""
    contents = sorted((path.read_bytes() for path in paths), key=len)
    return all(contents[-1].startswith(content) for content in contents)


def sha256_of(path: Path) -> str:
    """The digest of a file, as `sha256sum` prints it. Raises OSError."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
