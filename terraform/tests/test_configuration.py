"""The rules of the configuration's files; `terraform test` checks what the configuration does."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from checkouts import TERRAFORM
from emporium_tools import terraform

pytestmark = pytest.mark.ci
MODULES = sorted(path for path in (TERRAFORM / "modules").iterdir() if path.is_dir())
CONFIGURATIONS = [TERRAFORM, TERRAFORM / "bootstrap", *MODULES]
AWS_CONFIGURATIONS = [
    path for path in CONFIGURATIONS if "hashicorp/aws" in (path / "versions.tf").read_text("utf-8")
]
SIZES = sorted((TERRAFORM / "sizes").glob("*.tfvars"))
PLAN_S = 600
FILES = {"README.md", "main.tf", "variables.tf", "outputs.tf", "versions.tf"}


def blocks(path: Path, kind: str) -> dict[str, str]:
    """The blocks of a kind in a formatted file, by name."""
    text = path.read_text("utf-8")
    return dict(re.findall(rf'(?ms)^{kind} "([^"]+)" \{{\n(.*?)^\}}', text))


def refused() -> set[tuple[str, str]]:
    """(configuration, variable) for every run that expects a variable to refuse its value."""
    runs = [
        run
        for file in (TERRAFORM / "tests").glob("*.tftest.hcl")
        for run in blocks(file, "run").values()
    ]
    found = set()
    for run in runs:
        module = re.search(r'source = "\./tests/variables/([a-z-]+)"', run)
        for variable in re.findall(r"expect_failures = \[var\.([a-z_]+)\]", run):
            assert module is not None, run
            found.add((module[1], variable))
    return found


def named(folder: Path) -> str:
    """The name of a configuration in tests/variables."""
    return "environment" if folder == TERRAFORM else folder.name


@pytest.mark.parametrize("folder", CONFIGURATIONS, ids=named)
def test_a_configuration_has_its_five_files(folder: Path) -> None:
    """README, main, variables, outputs, versions."""
    assert {file.name for file in folder.iterdir()} >= FILES


@pytest.mark.parametrize("folder", CONFIGURATIONS, ids=named)
def test_variables_and_outputs_explain_themselves(folder: Path) -> None:
    """Each variable has a description and a type, and is nullable only if null is its default;
    each output has a description."""
    variables = blocks(folder / "variables.tf", "variable")
    assert [name for name, text in variables.items() if "description = " not in text] == []
    for line in (r" type +=", r" nullable += false| default += null"):
        assert [name for name, text in variables.items() if not re.search(line, text)] == []
    outputs = blocks(folder / "outputs.tf", "output")
    assert [name for name, text in outputs.items() if "description = " not in text] == []


@pytest.mark.parametrize("folder", AWS_CONFIGURATIONS, ids=named)
def test_every_variable_refuses_a_value(folder: Path) -> None:
    """Each variable except a bool has a validation and a native test for it."""
    link = TERRAFORM / "tests" / "variables" / named(folder) / "variables.tf"
    assert link.resolve() == folder / "variables.tf"
    variables = {
        name: text
        for name, text in blocks(folder / "variables.tf", "variable").items()
        if not re.search(r" type +=  *bool", text)
    }
    assert [name for name, text in variables.items() if "validation {" not in text] == []
    tested = {variable for module, variable in refused() if module == named(folder)}
    assert tested == set(variables)


@pytest.mark.parametrize("folder", [TERRAFORM, TERRAFORM / "bootstrap"], ids=named)
def test_the_lock_file_pins_the_tested_providers_on_every_platform(folder: Path) -> None:
    """An `h1` checksum covers one platform, so it needs the registry's `zh` checksums with it."""
    locked = blocks(folder / ".terraform.lock.hcl", "provider")
    required = re.findall(r'"hashicorp/(\w+)"', (folder / "versions.tf").read_text("utf-8"))
    for name in required:
        entry = locked[f"registry.terraform.io/hashicorp/{name}"]
        assert f'"{terraform.PROVIDERS[name]}"' in entry
        assert "h1:" not in entry or "zh:" in entry


@pytest.mark.parametrize("size", SIZES, ids=lambda size: size.stem)
def test_a_size_has_valid_values(size: Path, tmp_path: Path) -> None:
    """Terraform accepts them in a plan of the variables alone, which needs no provider."""
    shutil.copy(TERRAFORM / "variables.tf", tmp_path)
    done = subprocess.run(
        [terraform.binary(), f"-chdir={tmp_path}", "plan", "-no-color", f"-var-file={size}"],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=PLAN_S,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    # Terraform only warns of an unknown variable.
    assert "undeclared" not in done.stdout + done.stderr


def test_the_state_records_every_variable() -> None:
    """The make targets would reset any other variable to its default."""
    recorded = re.findall(r"(\w+) += var\.\1\n", (TERRAFORM / "state.tf").read_text("utf-8"))
    assert set(recorded) == set(blocks(TERRAFORM / "variables.tf", "variable"))
