"""The make targets that need no .venv find a Python that is new enough."""

import os
import subprocess
import sys

import pytest

from tests.support.repository import ROOT


@pytest.mark.parametrize("target", ["install", "cluster-packages"])
def test_a_target_passes_over_an_old_python3(target, tmp_path):
    """The system's own Python is often older than the one that the user has installed."""
    (tmp_path / "old.py").write_text(
        "import sys\nsys.version_info = (3, 11)\nexec(sys.argv[-1])",
    )
    (old := tmp_path / "python3").write_text(
        f'#!/bin/sh\nexec {sys.executable} {tmp_path}/old.py "$@"'
    )
    old.chmod(0o755)
    (tmp_path / "python3.15").symlink_to(sys.executable)
    environ = {"PATH": f"{tmp_path}{os.pathsep}{os.environ['PATH']}"}
    commands = subprocess.check_output(["make", "-n", target], cwd=ROOT, env=environ, text=True)
    assert "python3.15 " in commands
