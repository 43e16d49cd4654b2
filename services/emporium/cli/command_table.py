"""The table of commands: their groups in `emporium --help`, and the modules that define them."""

import argparse
import importlib
import textwrap
from typing import Any, Final

GROUPS: Final[dict[str, dict[str, tuple[str, ...]]]] = {
    "Run a store": {
        "commands.store.up": ("up",),
        "commands.store.status": ("status",),
        "commands.store.down": ("down",),
        "commands.store.replicas": ("start", "restart"),
        "commands.store.logs": ("logs",),
        "commands.store.tokens": ("token",),
    },
    "Manage items and orders": {
        "commands.shop.items": ("items",),
        "commands.shop.orders": ("orders",),
        "commands.shop.edit_item": ("restock", "price", "add-item", "edit-item"),
        "commands.shop.availability": ("availability",),
        "commands.shop.import_items": ("import",),
        "commands.shop.export_items": ("export-items",),
        "commands.shop.check_items": ("check-items",),
        "commands.shop.checkout": ("buy", "confirm", "cancel"),
        "commands.shop.cancel_item": ("cancel-item",),
        "commands.shop.events": ("events",),
    },
    "Manage data and replicas": {
        "commands.maintenance.backup": ("backup",),
        "commands.maintenance.restore": ("restore",),
        "commands.maintenance.verify": ("verify",),
        "commands.maintenance.export": ("export",),
        "commands.maintenance.archive": ("archive",),
        "commands.maintenance.group": ("switchover", "group"),
        "commands.maintenance.pods": ("pods",),
        "commands.maintenance.upgrade": ("upgrade",),
        "commands.maintenance.reset_clock": ("reset-clock",),
        "commands.maintenance.resume_sales": ("resume-sales",),
    },
    "Inject faults": {
        "commands.store.replicas": ("kill", "pause", "resume"),
        "commands.lab.faults": ("cut", "delay", "slow-disk", "heal"),
    },
    "Test fault tolerance": {
        "commands.lab.demo": ("demo",),
        "commands.lab.scenarios": ("scenarios",),
        "commands.lab.kill_loop": ("kill-loop",),
    },
    "Generate load and measure performance": {
        "commands.lab.load": ("load",),
        "commands.lab.bench": ("bench",),
    },
    "Run course exercises": {
        "commands.lab.check_lab": ("check-lab",),
        "commands.lab.client": ("client",),
        "commands.lab.evaluate": ("evaluate",),
        "commands.lab.sweep": ("sweep",),
    },
    "Run a single service": {"commands.store.services": ("frontend", "cache", "catalog", "order")},
    "Set up your shell": {"commands.completion": ("completion",), "commands.man": ("man",)},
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
