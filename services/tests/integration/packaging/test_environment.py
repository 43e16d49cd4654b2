"""The Makefile sets up .venv, here with real pip and empty packages from a directory."""

import hashlib
import os
import subprocess
import sys
import zipfile

import pytest

from tests.support.repository import ROOT

pytestmark = pytest.mark.full

PROJECT = '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]'
BACKEND = """import shutil
def build_editable(directory, *_):
    shutil.copy(name := "project-1-py3-none-any.whl", directory)
    return name
"""


def wheel(directory, name):
    """Build a package. Returns its line of a lock file."""
    path = directory / f"{name}-1-py3-none-any.whl"
    with zipfile.ZipFile(path, "w") as archive:
        archive.writestr(f"{name}.py", "")
        for file, text in {
            "METADATA": f"Metadata-Version: 2.1\nName: {name}\nVersion: 1\n",
            "WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\n",
            "RECORD": "",
        }.items():
            archive.writestr(f"{name}-1.dist-info/{file}", text)
    return f"{name}==1 --hash=sha256:{hashlib.sha256(path.read_bytes()).hexdigest()}\n"


def test_the_environment_grows_without_disturbing_a_store(tmp_path):
    """This holds with concurrent makes, a changed lock, a wrong hash and an interruption.
    Only an environment whose Python is too old is replaced."""
    _, library, old, new = (wheel(tmp_path, name) for name in ("project", "library", "old", "new"))
    (tmp_path / "pyproject.toml").write_text(PROJECT)
    (tmp_path / "backend.py").write_text(BACKEND)
    (tmp_path / "services").symlink_to(ROOT / "services")
    (tmp_path / "requirements").mkdir()
    (tmp_path / "requirements/local.txt").write_text(library)
    environ = {"PATH": os.environ["PATH"], "PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(tmp_path)}

    def make(lock, *targets):
        (tmp_path / "requirements/dev.txt").write_text(library + lock)
        command = ["make", "-f", ROOT / "Makefile", "-I", ROOT, f"PYTHON={sys.executable}"]
        makes = [subprocess.Popen([*command, each], cwd=tmp_path, env=environ) for each in targets]
        return [each.wait() for each in makes]

    def modules():
        return {path.stem: path.stat().st_mtime_ns for path in site.glob("*.py")}

    assert make(old, ".venv/installed-local", ".venv/installed-local") == [0, 0]
    (site,) = tmp_path.glob(".venv/lib/*/site-packages")
    in_use = modules()
    assert in_use.keys() == {"project", "library"}
    assert make(old, "venv", "venv") == [0, 0]
    assert modules().keys() - in_use == {"old"}
    assert make(old.replace("old", "new"), "venv") == [2]
    with zipfile.ZipFile(tmp_path / "new-1-py3-none-any.whl") as interrupted:
        interrupted.extract("new-1.dist-info/METADATA", site)
    assert make(new, "venv") == [0]
    assert modules().keys() - in_use == {"new"}
    assert in_use.items() <= modules().items()
    (site / "old_python.pth").write_text("import sys; sys.version_info = (3, 11, 7, 'final', 0)")
    assert make(new, "venv") == [0]
    assert not (site / "old_python.pth").exists()
    assert modules().keys() == {"project", "library", "new"}
