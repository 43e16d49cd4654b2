"""Programs written against release b93e8d8 find its modules, functions and classes."""

import importlib
import inspect
import subprocess
import sys
from operator import attrgetter
from pathlib import Path

import pytest

from emporium.compat.aliases import MODULES

RELEASED = Path(__file__).with_name("released_names.txt").read_text("utf-8").splitlines()


def missing_from(module_name, *entries):
    """The names and parameters that a module has lost."""
    module = importlib.import_module(module_name)
    for entry in entries:
        name, _, parameters = entry.rstrip(")").partition("(")
        try:
            found = attrgetter(name)(module)
        except AttributeError:
            yield f"{module_name}.{name}"
            continue
        if parameters and callable(found):
            accepted = inspect.signature(found).parameters
            for each in set(parameters.split(",")) - accepted.keys():
                yield f"{module_name}.{name}({each}=)"


def python(*arguments):
    """The output of a fresh interpreter, which must succeed without a warning."""
    command = [sys.executable, "-W", "error", *arguments]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_released_names_exist():
    """Every function, class, method and parameter is available under its released path."""
    lost = [name for line in RELEASED for name in missing_from(*line.split())]
    assert not lost, "\n".join(lost)


def test_an_alias_is_its_target():
    """Patching a module under its released path affects the product."""
    for released, (target, *_) in MODULES.items():
        module = importlib.import_module(f"emporium.{released}")
        assert module is importlib.import_module(f"emporium.{target}")
        assert module.__spec__.name == f"emporium.{target}"


@pytest.mark.parametrize(
    "program",
    [
        "from emporium.bench import generator; print(generator.main)",
        "import emporium.ops.logs; print(emporium.ops.logs.logger)",
        "from emporium.client.history import *; print(Order, Recorder)",
    ],
)
def test_import_forms(program):
    """Each form of import works as the first import of a process."""
    assert python("-c", program)


@pytest.mark.parametrize("name", ["job", "customer_job", "smoke", "voters", "fault_injection"])
def test_released_programs_run(name):
    """`python -m` accepts the paths that the chart uses."""
    assert python("-m", f"emporium.client.{name}", "--help").startswith("usage:")


def test_unknown_names_fail_as_usual():
    """The hook invents neither modules nor attributes."""
    with pytest.raises(ModuleNotFoundError):
        importlib.import_module("emporium.bench.absent")
    assert not hasattr(importlib.import_module("emporium.client.history"), "absent")


CONCURRENT_IMPORTS = """
import emporium.ops
from concurrent.futures import ThreadPoolExecutor

def load(_):
    from emporium.client.store import PurchaseOutcome
    return PurchaseOutcome

print(len(set(ThreadPoolExecutor(6).map(load, range(6)))))
"""


def test_threads_import_an_alias_concurrently():
    """Threads that wait for the first import also get the target's names."""
    assert python("-c", CONCURRENT_IMPORTS) == "1\n"
