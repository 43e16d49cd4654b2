"""Preserves CLI functions and constants of release 0.1.0 (c35b047).

In that release, `bench` and `evaluate` were separate programs.
"""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from dataclasses import asdict
from functools import partial
from http import HTTPStatus
from typing import Any

from emporium._cli.command_table import CommandSet
from emporium._cli.selection.store_client import status_hint
from emporium._cli.shared.console import Console
from emporium._cli.shared.parser import CommandParser
from emporium._cli.status.table import ProcessReport

__all__ = [
    "_EDITIONS",
    "_MEASURES",
    "_token_hint",
    "bench_main",
    "bench_parser",
    "evaluate_main",
    "evaluate_parser",
    "process_name",
    "status_json",
]

_EDITIONS = ("bookstore",)
_MEASURES = {
    "bench": ("emporium.local.bench", "measure ratios side by side"),
    "evaluate": ("emporium.local.evaluate", "the seeds' tables, with plots"),
}


def process_name(report: ProcessReport) -> str:
    """Return the name of the process that `report` describes, such as catalog-0."""
    return f"{report.role}-{report.id}"


def status_json(found: list[ProcessReport]) -> list[dict[str, Any]]:
    """The rows of `emporium status --json`."""
    return [asdict(report) | {"reigning": report.leading} for report in found]


def _token_hint(message: str, arguments: argparse.Namespace | None = None) -> str:
    """Return a hint on authentication if the error `message` mentions a token, or an empty
    string."""
    return status_hint(HTTPStatus.UNAUTHORIZED, arguments) if " token" in message else ""


def _parser(command: str) -> argparse.ArgumentParser:
    commands = CommandSet(CommandParser(prog="emporium"))
    commands.load(command)
    return commands.choices[command]


def _main(command: str, argv: Sequence[str], screen: Console) -> int:
    arguments = _parser(command).parse_args(argv)
    return int(arguments.run(arguments, screen))


bench_parser, bench_main = partial(_parser, "bench"), partial(_main, "bench")
evaluate_parser, evaluate_main = partial(_parser, "evaluate"), partial(_main, "evaluate")
