"""`make test` passes as root in a directory that only root can read, as in many containers."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
SWITCHES_USER = re.compile(r"other_user\b|\bos\.set\w*uid\(|\buser=(\d|NOBODY)|setpriv|runuser")


def files_that_switch_user():
    """The other user cannot read such a checkout, so only these tests can notice it."""
    paths = sorted((ROOT / "services/tests").rglob("test_*.py"))
    paths.remove(Path(__file__))
    return [path for path in paths if SWITCHES_USER.search(path.read_text())]


def test_switching_user_is_marked():
    """The test below selects tests by this mark."""
    files = files_that_switch_user()
    assert files
    assert [path for path in files if "mark.other_user" not in path.read_text()] == []


@pytest.mark.release
@pytest.mark.skipif(os.geteuid() != 0, reason="only root can switch to another user")
def test_tests_that_switch_user_pass_in_a_private_checkout(tmp_path):
    """The virtual environment is in the private directory too."""
    tmp_path.chmod(0o700)
    shutil.copytree(
        ROOT / "services", tmp_path / "services", ignore=shutil.ignore_patterns("node_modules")
    )
    shutil.copy(ROOT / "pyproject.toml", tmp_path)
    (tmp_path / ".venv").symlink_to(sys.prefix)
    files = [path.relative_to(ROOT) for path in files_that_switch_user()]
    selection = "other_user"
    done = subprocess.run(
        [tmp_path / ".venv/bin/python", "-m", "pytest", "-q", "-m", selection, *files],
        cwd=tmp_path,
        env=os.environ | {"PYTHONPATH": str(tmp_path / "services")},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
