"""The package: built from its own files alone, and run in an empty environment."""

import json
import shutil
import subprocess
import sys
import venv
from pathlib import Path

import pytest
import release

from tests.support.processes.terminal import Terminal, blocks, skip_without_namespaces
from tests.support.repository import ROOT, links

INSTALL_S = 300


def build(folder: Path) -> list[Path]:
    """The source package and its wheel, from a copy of the files that they are made of."""
    sources, target = folder / "sources", folder / "target"
    target.mkdir(parents=True)
    ignored = shutil.ignore_patterns("__pycache__")
    shutil.copytree(ROOT / "services/emporium", sources / "services/emporium", ignore=ignored)
    for name in ("pyproject.toml", "LICENSE", "docs/PACKAGE.md"):
        (sources / name).parent.mkdir(exist_ok=True)
        shutil.copy(ROOT / name, sources / name)
    release.build_package(sources, target, 1_700_000_000)
    return sorted(target.iterdir())


@pytest.mark.full
def test_the_package_sells_where_there_is_no_checkout(tmp_path: Path) -> None:
    """It has the same bytes each time. In a new environment its commands run a store, and
    the Python of the README buys in it."""
    skip_without_namespaces()
    packages = build(tmp_path / "one")
    again = [path.read_bytes() for path in build(tmp_path / "two")]
    assert [path.read_bytes() for path in packages] == again
    (wheel,) = (path for path in packages if path.suffix == ".whl")
    environment, home = tmp_path / "environment", tmp_path / "home"
    venv.create(environment, symlinks=True)
    python = environment / "bin" / "python"
    pip = [sys.executable, "-m", "pip", "--python", python, "install", "-q", "--no-compile", wheel]
    subprocess.run(pip, check=True, timeout=INSTALL_S, cwd=tmp_path)
    home.mkdir()
    terminal = Terminal(home, environment / "bin")
    try:
        terminal.up("emporium up")
        assert "<title>" in terminal.run("curl --silent --fail http://127.0.0.1:8000/")
        programs = dict(blocks((ROOT / "docs/start.md").read_text("utf-8")))
        (home / "buy.py").write_text(programs["python"], encoding="utf-8")
        assert terminal.run("python buy.py").startswith("Recorded(")
        terminal.run("emporium client --clients 2 --iterations 5 --json report.json")
        assert json.loads((home / "report.json").read_text())["noticed"] == {}
        terminal.run("emporium down")
        terminal.run("emporium scenarios search buy", 300)
    finally:
        terminal.close()


def test_the_page_of_the_package_has_no_link_into_the_repository() -> None:
    """Where packages are listed it would lead nowhere."""
    assert links((ROOT / "docs" / "PACKAGE.md").read_text("utf-8")) == []
