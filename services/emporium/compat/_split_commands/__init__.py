"""Released command modules that have since been split into several modules.

A current module's `register` adds only its own commands. Each released path therefore leads to a
module of this package, whose `register` adds all the commands that it added in release 0.5.0.
"""

from __future__ import annotations

import importlib
from collections.abc import Callable

from emporium.cli._shared.options import Commands
from emporium.cli.commands import MODULE_OF


def registering(*names: str) -> Callable[[Commands], None]:
    """Build a `register` function that adds the named commands."""

    def register(commands: Commands) -> None:
        for module in dict.fromkeys(MODULE_OF[name] for name in names):
            importlib.import_module(f"emporium.cli.{module}").register(commands)

    return register
