"""Permissions and atomic writes in a data directory."""

import resource
import stat
from pathlib import Path

import pytest

from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, read_json, write_json


def test_a_failed_write_keeps_the_old_file(tmp_path: Path) -> None:
    """The old content stays, and no temporary file."""
    path = tmp_path / "run.json"
    write_json(path, {"a": 1})
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (4_096, hard))
    try:
        with pytest.raises(LocalError, match=r"run\.json.* File too large"):
            write_json(path, {"a": "x" * 20_000})
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))
    assert [each.name for each in tmp_path.iterdir()] == ["run.json"]
    assert read_json(path) == {"format": 2, "a": 1}


def test_an_empty_secret_is_replaced(tmp_path: Path) -> None:
    """A full disk may have left an empty file; a new secret is written."""
    folder = StoreFolder(tmp_path / "data")
    folder.make()
    folder.secret_file.touch()
    folder.make_secrets()
    assert len(folder.secret_file.read_text().strip()) == 64


def test_an_existing_folder_becomes_private(tmp_path: Path) -> None:
    """Other users lose access to the folder and to the secrets in it."""
    folder = StoreFolder(tmp_path / "data")
    folder.root.mkdir(mode=0o755)
    folder.root.chmod(0o755)
    folder.make()
    folder.make_secrets()
    for path in (folder.token_file, folder.secret_file):
        path.chmod(0o644)
    folder.root.chmod(0o777)
    folder.make()
    assert stat.S_IMODE(folder.root.stat().st_mode) == 0o700
    for path in (folder.token_file, folder.secret_file):
        assert stat.S_IMODE(path.stat().st_mode) == 0o600


def test_a_shared_folder_is_refused(tmp_path: Path) -> None:
    """A folder with other things in it keeps its mode."""
    for name, mode in (("shared", 0o1777), ("home", 0o755)):
        root = tmp_path / name
        root.mkdir()
        root.chmod(mode)
        StoreFolder(root).make()  # an empty one may be a file system of its own, just mounted
        assert stat.S_IMODE(root.stat().st_mode) == 0o700
        root.chmod(mode)
        (root / "documents").mkdir()
        with pytest.raises(LocalError, match="documents"):
            StoreFolder(root).make()
        assert stat.S_IMODE(root.stat().st_mode) == mode
