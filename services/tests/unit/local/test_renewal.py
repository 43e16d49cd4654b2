"""`up` keeps its code unless its successor starts."""

import sys

import pytest

from emporium.local import renewal
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder


def test_a_successor_that_does_not_start_is_not_executed(tmp_path, monkeypatch):
    """The store would otherwise sell on without a supervisor and an archiver."""
    (tmp_path / "emporium").mkdir()
    (tmp_path / "emporium/__init__.py").write_text("import a_missing_library")
    command = [sys.executable, "-P", "-m", "emporium", "up", renewal.RENEWED]
    folder, successor = StoreFolder(tmp_path), {"command": command, "package": str(tmp_path)}
    monkeypatch.setattr(renewal.os, "execve", lambda *_: pytest.fail("`up` was replaced"))
    with pytest.raises(LocalError, match="a_missing_library"):
        renewal.become(folder, successor, lambda: pytest.fail("`up` stopped its children"))
