"""The distribution `emporium-client`: the SDK without the server and its dependencies."""

import ast
import importlib.metadata
import shutil
import subprocess
import sys
import tomllib
import zipfile
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from tests.support.repository import ROOT

PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The unpacked wheel, built from a copy of the sources."""
    root = tmp_path_factory.mktemp("client")
    ignored = shutil.ignore_patterns("__pycache__", "build", "*.egg-info")
    for name in ("emporium", "client"):
        shutil.copytree(ROOT / "services" / name, root / name, ignore=ignored)
    code = "from setuptools.build_meta import build_wheel; build_wheel('..')"
    subprocess.run([sys.executable, "-c", code], check=True, cwd=root / "client")
    (wheel,) = root.glob("*.whl")
    with zipfile.ZipFile(wheel) as files:
        files.extractall(root / "site")
    return root / "site"


def distribution(site: Path) -> importlib.metadata.Distribution:
    """The wheel's metadata."""
    (found,) = importlib.metadata.distributions(name="emporium-client", path=[str(site)])
    return found


def test_the_client_has_the_products_version_and_ranges(site: Path) -> None:
    """It also has type information, and no dependency of the server."""
    client = distribution(site)
    required = {Requirement(each) for each in client.requires if ";" not in each}
    optional = {Requirement(each.partition(";")[0]) for each in client.requires} - required
    assert optional == set(map(Requirement, PROJECT["optional-dependencies"]["async"]))
    assert client.version == PROJECT["version"]
    assert client.metadata["Requires-Python"] == PROJECT["requires-python"]
    assert required <= {Requirement(each) for each in PROJECT["dependencies"]}
    assert {each.name for each in required} == {"msgspec", "requests", "urllib3"}
    assert (site / "emporium" / "py.typed").exists()


def test_the_client_contains_or_requires_everything_that_it_imports(site: Path) -> None:
    """This includes imports in functions. Add a missing module to its pyproject.toml."""
    imported = set()
    for path in site.rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_bytes())):
            if isinstance(node, ast.Import):
                imported |= {each.name for each in node.names}
            elif isinstance(node, ast.ImportFrom):
                imported |= {node.module, *(f"{node.module}.{each.name}" for each in node.names)}

    def modules(root: Path) -> set[str]:
        paths = (each.relative_to(root).with_suffix("") for each in root.glob("emporium/**/*.py"))
        return {".".join(path.parts).removesuffix(".__init__") for path in paths}

    assert imported & modules(ROOT / "services") <= modules(site)
    libraries = {name.partition(".")[0] for name in imported} - sys.stdlib_module_names
    assert libraries == {
        "emporium",
        *(Requirement(each).name for each in distribution(site).requires),
    }


def test_the_client_runs_without_the_checkout(site: Path) -> None:
    """`-S` skips the editable installation, so only the wheel can provide `emporium`."""
    libraries = importlib.metadata.distribution("requests").locate_file("")
    code = f"import sys; sys.path += {[str(site), str(libraries)]}; from emporium import *"
    code += "; Client('127.0.0.1:8000').close()"
    subprocess.run([sys.executable, "-I", "-S", "-B", "-c", code], check=True)
