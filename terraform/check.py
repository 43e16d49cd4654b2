#!/usr/bin/env python3
"""Checks the Terraform configuration and the program around it, without an AWS account.

    terraform/check.py [NAME ...]     run the usual checks, or the checks with these name prefixes
    terraform/check.py --full         also run checkov, terraform-docs and the long tests

Each check is named with its duration. None is skipped: a missing tool is a failure. Packages from
PyPI and tools built from sources are installed once, in the user's cache folder.
"""

import os
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final

sys.dont_write_bytecode = True
HERE: Final = Path(__file__).resolve().parent
TOOLS: Final = HERE.parent / "services"
sys.path[:0] = [str(HERE), str(HERE / "tests")]

import cached  # noqa: E402 - the folders come first
import provider  # noqa: E402
from emporium_tools import programs, terraform  # noqa: E402
from emporium_tools.checks import run_checks  # noqa: E402
from emporium_tools.errors import ToolError  # noqa: E402

ROOT: Final = HERE.parent
CHECK_S: Final = 1800
"""In CI, these checks get only the CPU time that other steps leave unused."""
CHAIN_S: Final = 7200
"""All tests on mock AWS together can take 50 minutes on two cores."""
WORKERS: Final = 2
CHAIN_TESTS: Final = ("test_chain.py", "test_examples.py")
STATE_TESTS: Final = ("test_recovery.py", "test_round.py")
WITH_STAND_IN: Final = (*CHAIN_TESTS, *STATE_TESTS)
FULL_OPTIONS: Final = ("-n", str(WORKERS), "--dist", "worksteal", "--no-reattach")
"""With `--no-reattach`, Terraform starts its own provider processes, as it does for users."""
DOCUMENTED: Final = ("BEGIN_TF_DOCS", "END_TF_DOCS")
LEFT_OUT: Final = (
    *("__pycache__", ".terraform*", "*.tfstate*"),
    *("*_override.tf", "terraform.tfvars", "*.auto.tfvars"),  # the user's own environment
)
SOURCES: Final = ("charts", "images", "pyproject.toml", "requirements", "services")
"""What the modules read outside this directory."""


def run(*command: str | Path, cwd: Path = ROOT, timeout_s: float = CHECK_S, **more: str) -> str:
    """Run a program with `more` added to its environment. Returns its output. Raises ToolError."""
    return programs.run(command, timeout_s, cwd=cwd, env={**os.environ, **more}).decode()


@contextmanager
def configuration() -> Iterator[tuple[Path, dict[str, str]]]:
    """A copy of the configuration, and the environment in which Terraform finds its provider."""
    with tempfile.TemporaryDirectory(prefix="emporium-terraform-") as name:
        folder = Path(name)
        copy = folder / "terraform"
        ignored = shutil.ignore_patterns(*LEFT_OUT)
        shutil.copytree(HERE, copy, symlinks=True, ignore=ignored)
        for source in SOURCES:
            (folder / source).symlink_to(ROOT / source)
        yield copy, terraform.environment()


# --- the checks, in their order ---


def check_format() -> None:
    """Check formatting with `terraform fmt`."""
    run(terraform.binary(), "fmt", "-check", "-recursive", "-diff", "-no-color", HERE)


def check_validity() -> None:
    """Run `terraform validate` on the root and bootstrap modules."""
    with configuration() as (copy, environment), provider.running({}) as attachment:
        environment.update(attachment)
        for folder in (copy, copy / "bootstrap"):
            words = ("terraform", f"-chdir={folder}")
            run(*words, "init", "-backend=false", "-input=false", "-no-color", **environment)
            run(*words, "validate", "-no-color", **environment)


def check_units() -> None:
    """Run `terraform test` against a mocked provider."""
    with configuration() as (copy, environment), provider.running({}) as attachment:
        environment.update(attachment)
        words = ("terraform", f"-chdir={copy}")
        run(*words, "init", "-backend=false", "-input=false", "-no-color", **environment)
        print(_last_line(run(*words, "test", "-no-color", **environment)))


def check_documents() -> None:
    """Check that the terraform-docs tables in the READMEs are up to date."""
    tool = cached.tool("terraform-docs")
    with configuration() as (copy, _):
        stale = []
        for readme in sorted(copy.rglob("README.md")):
            before = readme.read_text("utf-8")
            if DOCUMENTED[0] not in before:
                continue
            settings = HERE / ".terraform-docs.yml"
            run(tool, "--config", settings, readme.parent)
            if readme.read_text("utf-8") != before:
                stale.append(str(Path("terraform") / readme.relative_to(copy)))
        undocumented = [
            str(Path("terraform") / folder.relative_to(copy))
            for folder in (copy, copy / "bootstrap", *(copy / "modules").iterdir())
            if not (folder / "README.md").is_file()
            or DOCUMENTED[0] not in (folder / "README.md").read_text("utf-8")
        ]
    if stale or undocumented:
        again = f"{tool} --config terraform/.terraform-docs.yml DIRECTORY"
        raise ToolError(f"outdated: {stale}; missing tables: {undocumented}; run {again}")


def check_policies() -> None:
    """Scan with checkov. Exceptions are justified next to their resources."""
    tool = cached.programs(cached.CHECKOV) / "checkov"
    run(
        tool, "--config-file", "terraform/checkov.yaml", LOG_LEVEL="ERROR", ANSI_COLORS_DISABLED="1"
    )


def check_types() -> None:
    """Type-check the program behind the aws-* targets."""
    cache = ROOT / ".mypy_cache" / "terraform"  # CI runs `make check` concurrently
    words = ("--strict", "--python-version", "3.15", "--cache-dir", cache)
    command = (sys.executable, "-m", "mypy", "--config-file=", *words, "-p", "emporium_aws")
    run(*command, cwd=HERE, MYPYPATH=str(TOOLS))


def check_program() -> None:
    """Test module conventions and the program's guards, dry runs, cost estimates and signals."""
    tests = {file.name for file in (HERE / "tests").glob("test_*.py")}
    _pytest(*sorted(tests - set(WITH_STAND_IN)))


def check_short_chain() -> None:
    """Create and destroy environments on mock AWS, including interrupted runs."""
    _pytest(*WITH_STAND_IN, "-n", str(WORKERS), "--dist", "worksteal", "-m", "not long")


def check_chain() -> None:
    """Run the make targets and the examples on mock AWS."""
    _pytest(*CHAIN_TESTS, *FULL_OPTIONS)


def check_states() -> None:
    """Apply and destroy new, released and interrupted environments on mock AWS."""
    _pytest(*STATE_TESTS, *FULL_OPTIONS)


def _pytest(*words: str) -> None:
    """Run tests of this folder."""
    tests = HERE / "tests"
    named = [tests / word if word.endswith(".py") else word for word in words]
    command = (sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "--durations=8")
    found = run(*command, "-c", tests / "pytest.ini", *named, timeout_s=CHAIN_S)
    print("\n".join(line for line in found.splitlines() if " call " in line))
    print(_last_line(found))


def _last_line(text: str) -> str:
    return f"  {text.strip().splitlines()[-1]}"


CHECKS: Final[dict[str, Callable[[], None]]] = {
    "format": check_format,
    "validity": check_validity,
    "units": check_units,
    "types": check_types,
    "program": check_program,
    "chain": check_short_chain,
}
FULL_CHECKS: Final = CHECKS | {
    "chain": check_chain,
    "states": check_states,
    "documents": check_documents,
    "policies": check_policies,
}


def main(names: Sequence[str]) -> int:
    """The command line."""
    try:
        terraform.environment()
    except ToolError as error:
        print(f"terraform-check: {error}")
        return 1
    return run_checks(
        "terraform-check",
        FULL_CHECKS if names else CHECKS,
        [name for name in names if name != "--full"],
    )


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
