"""The table of commands: their groups in `emporium --help`, and the modules that define them."""

from __future__ import annotations

import argparse
import importlib
import textwrap
from typing import Any, Final

GROUPS: Final[dict[str, dict[str, tuple[str, ...]]]] = {
    "Run a store": {
        "_commands.store.up": ("up",),
        "_commands.store.status": ("status",),
        "_commands.store.down": ("down",),
        "_commands.store.replicas": ("start", "restart"),
        "_commands.store.logs": ("logs",),
        "_commands.store.tokens": ("token",),
    },
    "Manage items and orders": {
        "_commands.shop.items": ("items",),
        "_commands.shop.orders": ("orders",),
        "_commands.shop.edit_item": ("restock", "price", "add-item", "edit-item"),
        "_commands.shop.availability": ("availability",),
        "_commands.shop.import_items": ("import",),
        "_commands.shop.export_items": ("export-items",),
        "_commands.shop.check_items": ("check-items",),
        "_commands.shop.checkout": ("buy", "confirm", "cancel"),
        "_commands.shop.cancel_item": ("cancel-item",),
        "_commands.shop.events": ("events",),
    },
    "Manage data and replicas": {
        "_commands.maintenance.backup": ("backup",),
        "_commands.maintenance.restore": ("restore",),
        "_commands.maintenance.verify": ("verify",),
        "_commands.maintenance.export": ("export",),
        "_commands.maintenance.archive": ("archive",),
        "_commands.maintenance.group": ("switchover", "group"),
        "_commands.maintenance.pods": ("pods",),
        "_commands.maintenance.upgrade": ("upgrade",),
        "_commands.maintenance.reset_clock": ("reset-clock",),
        "_commands.maintenance.resume_sales": ("resume-sales",),
    },
    "Inject faults": {
        "_commands.store.replicas": ("kill", "pause", "resume"),
        "_commands.lab.faults": ("cut", "delay", "slow-disk", "heal"),
    },
    "Test fault tolerance": {
        "_commands.lab.demo": ("demo",),
        "_commands.lab.scenarios": ("scenarios",),
        "_commands.lab.kill_loop": ("kill-loop",),
    },
    "Generate load and measure performance": {
        "_commands.lab.load": ("load",),
        "_commands.lab.bench": ("bench",),
    },
    "Run course exercises": {
        "_commands.lab.check_lab": ("check-lab",),
        "_commands.lab.client": ("client",),
        "_commands.lab.evaluate": ("evaluate",),
        "_commands.lab.sweep": ("sweep",),
    },
    "Run a single service": {"_commands.store.services": ("frontend", "cache", "catalog", "order")},
    "Set up your shell": {"_commands.completion": ("completion",), "_commands.man": ("man",)},
}
"""Maps each `--help` section to its modules, and each module to the commands that it defines."""

MODULE_OF: Final = {
    name: module for group in GROUPS.values() for module, names in group.items() for name in names
}
_DESCRIBE_ALL: Final = ("completion", "man")
_WIDTH: Final = 80


class CommandSet:
    """Wraps argparse's subparsers, which cannot list commands in groups."""

    def __init__(self, parser: argparse.ArgumentParser) -> None:
        """Add the COMMAND argument to `parser`."""
        self._subparsers = parser.add_subparsers(
            prog=parser.prog, metavar="COMMAND", dest="command", help=argparse.SUPPRESS
        )
        self._summaries: dict[str, str] = {}
        self.choices: dict[str, argparse.ArgumentParser] = self._subparsers.choices

    def load(self, command: str) -> None:
        """Import and register only the module of `command`, because importing all modules takes
        longer than most commands run. `completion`, `man` and unknown commands load all modules."""
        alone = command in MODULE_OF and command not in _DESCRIBE_ALL
        for module in [MODULE_OF[command]] if alone else dict.fromkeys(MODULE_OF.values()):
            importlib.import_module(f"emporium.cli.{module}").register(self)

    def add_parser(self, name: str, **options: Any) -> argparse.ArgumentParser:
        """Add a command, as argparse does. Its `help` is also its default description."""
        summary = self._summaries[name] = options.pop("help")
        options.setdefault("description", f"{summary[0].upper()}{summary[1:]}.")
        return self._subparsers.add_parser(name, **options)

    def overview(self) -> str:
        """The registered commands and their summaries, by group."""
        indent = " " * (max(map(len, MODULE_OF)) + 4)
        lines = []
        for title, group in GROUPS.items():
            lines += ["", f"{title}:"]
            for name in (name for names in group.values() for name in names):
                lines += textwrap.wrap(
                    self._summaries.get(name, ""),
                    _WIDTH,
                    initial_indent=f"  {name}".ljust(len(indent)),
                    subsequent_indent=indent,
                )
        return "\n".join(lines)
