"""The table of commands: their groups and summaries in `emporium --help`, and their modules."""

import argparse
import importlib
import textwrap
from typing import Any, Final

GROUPS: Final[dict[str, dict[str, dict[str, str]]]] = {
    "Run a store": {
        "commands.store.up": {"up": "run a store on this machine, in the foreground"},
        "commands.store.status": {
            "status": "show whether the store can sell, and the state of each process"
        },
        "commands.store.down": {"down": "stop the store and keep its data"},
        "commands.store.replicas": {
            "start": "start a stopped process and wait until it is ready",
            "restart": "gracefully restart processes, one at a time",
        },
        "commands.store.logs": {"logs": "show process logs"},
        "commands.store.tokens": {"token": "add, list and revoke named tokens"},
    },
    "Manage items and orders": {
        "commands.shop.items": {"items": "list items with their stock and price"},
        "commands.shop.orders": {"orders": "list the most recent orders, or show one order"},
        "commands.shop.edit_item": {
            "restock": "adjust an item's stock or capacity (negative to reduce it)",
            "price": "set an item's price",
            "add-item": "add an item to a running store",
            "edit-item": "change an item, or start or stop selling it",
        },
        "commands.shop.availability": {"availability": "show how many units can be bought now"},
        "commands.shop.import_items": {"import": "add and update items from a file"},
        "commands.shop.export_items": {"export-items": "write the items to a CSV file for editing"},
        "commands.shop.check_items": {"check-items": "validate an item file and show its items"},
        "commands.shop.checkout": {
            "buy": "buy or hold one or more items in one order",
            "confirm": "confirm a held order",
            "cancel": "cancel an order and return its stock",
        },
        "commands.shop.cancel_item": {
            "cancel-item": "cancel items in all orders, and list the refunds"
        },
        "commands.shop.events": {"events": "print the feed of order and item events"},
    },
    "Manage data and replicas": {
        "commands.maintenance.backup": {"backup": "back up the catalog and orders to a file"},
        "commands.maintenance.restore": {"restore": "restore a store from a backup or archive"},
        "commands.maintenance.verify": {"verify": "check a store, a backup file or an archive"},
        "commands.maintenance.export": {"export": "export each replica's items and orders as CSV"},
        "commands.maintenance.archive": {
            "archive": "continuously archive a store that was started by hand"
        },
        "commands.maintenance.group": {
            "switchover": "transfer leadership to another replica",
            "group": "change membership or recover from majority loss",
        },
        "commands.maintenance.pods": {"pods": "copy data to or from a store on Kubernetes"},
        "commands.maintenance.upgrade": {"upgrade": "show or raise the store's feature level"},
        "commands.maintenance.reset_clock": {
            "reset-clock": "set cluster time to the machines' clocks"
        },
        "commands.maintenance.resume_sales": {
            "resume-sales": "sell without the orders that the store lacks"
        },
    },
    "Inject faults": {
        "commands.store.replicas": {
            "kill": "kill a process; it stays down until you start it",
            "pause": "suspend a process (SIGSTOP)",
            "resume": "resume a paused process (SIGCONT)",
        },
        "commands.lab.faults": {
            "cut": "partition a process from one peer or from all peers",
            "delay": "add latency between a process and its peers",
            "slow-disk": "add latency to a replica's disk writes",
            "heal": "remove injected link and disk faults",
        },
    },
    "Test fault tolerance": {
        "commands.lab.demo": {"demo": "kill the primary of a temporary store and check the result"},
        "commands.lab.scenarios": {"scenarios": "run fault scenarios against a temporary store"},
        "commands.lab.kill_loop": {
            "kill-loop": "kill and pause random replicas of a temporary store"
        },
    },
    "Generate load and measure performance": {
        "commands.lab.load": {"load": "generate steady, anonymous load on a test or course store"},
        "commands.lab.bench": {"bench": "run benchmarks"},
    },
    "Run course exercises": {
        "commands.lab.check_lab": {"check-lab": "check your own implementation of a course lab"},
        "commands.lab.client": {"client": "run simulated customers and verify their orders"},
        "commands.lab.evaluate": {"evaluate": "measure latency by tier and cache mode"},
        "commands.lab.sweep": {"sweep": "measure latency by trade probability and during failures"},
    },
    "Run a single service": {
        "commands.store.services": {
            "frontend": "run one frontend process in the foreground",
            "cache": "run one cache process in the foreground",
            "catalog": "run one catalog process in the foreground",
            "order": "run one order process in the foreground",
        },
    },
    "Set up your shell": {
        "commands.completion": {"completion": "print a shell completion script"},
        "commands.man": {"man": "print the manual page"},
    },
}
"""Maps each `--help` section to its modules, and each module to its commands' summaries."""

MODULE_OF: Final = {
    name: module for group in GROUPS.values() for module, names in group.items() for name in names
}
_SUMMARIES: Final = {
    name: summary
    for group in GROUPS.values()
    for summaries in group.values()
    for name, summary in summaries.items()
}
_DESCRIBE_ALL: Final = ("completion", "man")
_DESCRIBE_NONE: Final = ("-h", "--help", "--version")
_WIDTH: Final = 80


class CommandSet:
    """Wraps argparse's subparsers, which cannot list commands in groups."""

    def __init__(self, parser: argparse.ArgumentParser) -> None:
        """Add the COMMAND argument to `parser`."""
        self._subparsers = parser.add_subparsers(
            prog=parser.prog, metavar="COMMAND", dest="command", help=argparse.SUPPRESS
        )
        self.choices: dict[str, argparse.ArgumentParser] = self._subparsers.choices

    def load(self, command: str) -> None:
        """Import and register only the module of `command`, because importing all modules takes
        longer than most commands run. `completion`, `man` and unknown commands load all modules,
        and `--help` and `--version` load none."""
        if command in _DESCRIBE_NONE:
            for name in MODULE_OF:
                self.add_parser(name)
            return
        alone = command in MODULE_OF and command not in _DESCRIBE_ALL
        for module in [MODULE_OF[command]] if alone else dict.fromkeys(MODULE_OF.values()):
            importlib.import_module(f"emporium.cli.{module}").register(self)

    def add_parser(self, name: str, **options: Any) -> argparse.ArgumentParser:
        """Add a command, as argparse does. Its summary is its default description."""
        summary = _SUMMARIES[name]
        options.setdefault("description", f"{summary[0].upper()}{summary[1:]}.")
        return self._subparsers.add_parser(name, **options)


def overview() -> str:
    """The commands and their summaries, by group."""
    indent = " " * (max(map(len, MODULE_OF)) + 4)
    lines = []
    for title, group in GROUPS.items():
        lines += ["", f"{title}:"]
        for name, summary in (each for summaries in group.values() for each in summaries.items()):
            lines += textwrap.wrap(
                summary,
                _WIDTH,
                initial_indent=f"  {name}".ljust(len(indent)),
                subsequent_indent=indent,
            )
    return "\n".join(lines)
