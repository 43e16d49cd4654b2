"""Command modules that were split still work under their released paths."""

import subprocess
import sys

import pytest

from tests.support.sampling import sampled

COMMANDS = {  # in release 0.5.0
    "store": "up status down",
    "replicas": "kill start restart pause resume logs",
    "shop": "items orders restock price add-item edit-item",
    "data": "verify export backup restore",
    "proof": "demo scenarios kill-loop",
}
PATHS = {f"cli.{name}": commands for name, commands in COMMANDS.items()} | {
    f"local.commands_{name}": commands for name, commands in COMMANDS.items() if name != "shop"
}
PROGRAM = """
import argparse
import emporium.{path} as released

commands = argparse.ArgumentParser().add_subparsers()
released.register(commands=commands)
for name, parser in commands.choices.items():
    run = parser.get_default("run")
    assert getattr(released, run.__name__) is run
    print(name)
"""


@pytest.mark.parametrize("path", sampled(PATHS))
def test_a_released_module_registers_all_its_commands(path):
    """It also has the function of each command, as the first import of a process."""
    printed = subprocess.check_output([sys.executable, "-c", PROGRAM.format(path=path)], text=True)
    assert printed.split() == PATHS[path].split()
