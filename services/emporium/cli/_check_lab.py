"""`check-lab`: check a student's own store."""

from __future__ import annotations

import argparse
import json
import random
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Final

from emporium.cli.console import Console
from emporium.cli.options import Commands, add_json
from emporium.lab._check_lab import lab_file, report
from emporium.lab._check_lab.labs import ALL
from emporium.lab._check_lab.runner import NOT_CHECKED, Run
from emporium.lab.report import writer
from emporium.lab.report.results import FAILED, PASSED
from emporium.local.errors import CommandLineError
from emporium.local.interrupts import stop_signals_interrupt
from emporium.ops.config.arguments import whole_number

EXIT_STATUS: Final = {PASSED: 0, FAILED: 1, NOT_CHECKED: 2}


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "check-lab",
        help="check your own implementation of a course lab",
        epilog="The file's commands run with your rights. Exit status: 0 if the store passed, 1 for"
        " a violation, 2 if it could not be checked.",
    )
    parser.add_argument(
        "file",
        metavar="FILE",
        nargs="?",
        default="lab.toml",
        help="TOML file that describes the store (default: lab.toml)",
    )
    parser.add_argument("--init", action="store_true", help="write a commented FILE and exit")
    parser.add_argument(
        "--edition", choices=lab_file.STANDARD, help="edition for --init (default: toys)"
    )
    parser.add_argument(
        "--checks",
        type=_checks,
        action="extend",
        metavar="NAMES",
        help=f"all, or a comma-separated list from {', '.join(ALL)} (default: those of the lab)",
    )
    parser.add_argument(
        "--seed",
        type=whole_number(0, 2**31 - 1),
        metavar="N",
        help="random seed that determines the purchases (default: random)",
    )
    parser.add_argument(
        "--output",
        metavar="DIR",
        default="output/check-lab",
        help=f"directory for {', '.join(report.FILES)} (default: output/check-lab)",
    )
    add_json(parser)
    parser.set_defaults(run=check_lab)


def _checks(text: str) -> list[str]:
    names = [each.strip().lower() for each in text.split(",")]
    if unknown := [each for each in names if each not in (*ALL, "all")]:
        allowed = ", ".join(ALL)
        raise argparse.ArgumentTypeError(f"unknown check {unknown[0]!r}; allowed: all, {allowed}")
    return names


def check_lab(arguments: argparse.Namespace, console: Console) -> int:
    """Run the command. Only a violation has exit status 1."""
    if arguments.edition and not arguments.init:
        raise CommandLineError("--edition requires --init", "set `edition` in the file instead")
    try:
        return (_init if arguments.init else _check)(arguments, console)
    except OSError as error:
        raise CommandLineError(f"{error.filename or 'output'}: {error.strerror}") from None


def _init(arguments: argparse.Namespace, console: Console) -> int:
    with Path(arguments.file).open("x", encoding="utf-8") as file:
        file.write(lab_file.template(arguments.edition or "toys"))
    console.line(
        f"Wrote {arguments.file}. Enter your items, commands and ports, and run the check."
    )
    return 0


def _progress(console: Console) -> Callable[[str], None]:
    began, last = time.monotonic(), ""

    def show(text: str) -> None:
        nonlocal last
        if text != last:
            console.line(f"{time.monotonic() - began:5.0f} s  {text}", "dim")
        last = text

    return show


def _check(arguments: argparse.Namespace, console: Console) -> int:
    output = Path(arguments.output)
    output.mkdir(parents=True, exist_ok=True)
    for name in report.FILES:  # if this run is killed, no grader may read an earlier verdict
        (output / name).unlink(missing_ok=True)
    seed = random.randrange(1_000_000) if arguments.seed is None else arguments.seed
    run = Run(Path(arguments.file), seed, arguments.checks or (), _progress(Console(sys.stderr)))
    with stop_signals_interrupt():
        run.execute()
    plain = report.to_plain(run)
    report.write(plain, output)
    if arguments.json:
        console.line(json.dumps(plain, indent=1))
    else:
        writer.show(console, *report.details(plain))
        console.line()
        writer.show(console, *report.summary(plain))
        console.line(f"Report: {output / report.FILES[0]}")
    return 130 if run.interrupted else EXIT_STATUS[plain["verdict"]]
