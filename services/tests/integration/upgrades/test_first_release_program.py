"""A program written for release c35b047 runs unchanged."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from emporium_tools.releases import checkout
from tests.support.repository import ROOT

PROGRAM = Path(__file__).parents[1] / "programs/first_release.py"


@pytest.mark.acceptance
@pytest.mark.parametrize("code", ["current", pytest.param("c35b047", marks=pytest.mark.long)])
def test_the_program_runs(code, tmp_path):
    """The run on the release itself shows that the program uses only that release's API."""
    root = ROOT if code == "current" else checkout(code)
    environment = os.environ | {"PYTHONPATH": str(root / "services")}
    subprocess.run([sys.executable, PROGRAM], cwd=tmp_path, env=environment, check=True)
