"""Keeps imports of CLI modules working that were split into several modules after release 0.5.0.

A CLI module has a `register` function, which adds its commands to the argument parser. For example,
`cli.store.register` added `up`, `status` and `down`, which are now in three modules.
`compat/aliases.py` redirects the old import path to a module of this package, whose `register`
still adds all three commands.
"""

from __future__ import annotations

import importlib
from collections.abc import Callable

from emporium._cli.command_table import MODULE_OF
from emporium._cli.shared.options import Commands


def registering(*names: str) -> Callable[[Commands], None]:
    """Build a `register` function that adds the named commands."""

    def register(commands: Commands) -> None:
        for module in dict.fromkeys(MODULE_OF[name] for name in names):
            importlib.import_module(f"emporium._cli.{module}").register(commands)

    return register
