"""A file that cannot be examined is not reported as missing, on any version of Python."""

import errno
from pathlib import Path

import pytest

from emporium.core.ops.paths import exists


def test_only_an_absent_file_is_missing(tmp_path, monkeypatch):
    """A replica would otherwise start anew after an I/O error."""
    (tmp_path / "file").touch()
    names = ("file", "other", "file/below", "nul\0")
    assert [exists(tmp_path / name) for name in names] == [True, False, False, False]

    def fail(_path):
        raise OSError(errno.EIO, "Input/output error")

    with monkeypatch.context() as patch:
        patch.setattr(Path, "stat", fail)
        with pytest.raises(OSError, match="Input/output"):
            exists(tmp_path / "file")
