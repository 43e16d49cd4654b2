"""`check-lab`: check a student's own store, or grade a class."""

import argparse
import json
import os
import random
import sys
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_json
from emporium.core.ops.config.arguments import whole_number
from emporium.core.ops.text_files import FileError
from emporium.editions import designs
from emporium.editions.design_names import PRESETS, number_of
from emporium.lab.check_lab import gradebook, lab_file, report
from emporium.lab.check_lab.labs import ALL
from emporium.lab.check_lab.rules import Rules
from emporium.lab.check_lab.runner import NOT_CHECKED
from emporium.lab.check_lab.submission import Submission
from emporium.lab.report import writer
from emporium.lab.report.results import FAILED, PASSED
from emporium.local.errors import CommandLineError
from emporium.local.interrupts import stop_signals_interrupt

EXIT_STATUS: Final = {PASSED: 0, FAILED: 1, NOT_CHECKED: 2}
TIME_LIMIT_S: Final = 900
SEEDS: Final = 2**31
OUTPUT: Final = "output/check-lab"


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "check-lab",
        epilog="The file's commands run with your rights. Exit status: 0 if every run passed, 1 for"
        " a violation, 2 if a store could not be checked.",
    )
    parser.add_argument(
        "file",
        metavar="SUBMISSION",
        nargs="*",
        default=["lab.toml"],
        help="TOML file that describes a store, or a directory with a lab.toml (default: lab.toml)",
    )
    init = parser.add_argument_group("writing a lab file")
    init.add_argument("--init", action="store_true", help="write a commented file and exit")
    init.add_argument(
        "--edition", choices=lab_file.STANDARD, help="edition for --init (default: toys)"
    )
    init.add_argument(
        "--like",
        choices=PRESETS,
        help="course design whose items, ports and requests --init writes (default: none)",
    )
    grading = parser.add_argument_group("grading")
    grading.add_argument(
        "--rules",
        metavar="FILE",
        help="grader's TOML file with the edition, the lab and the allowances, which replace those"
        " of each submission (default: none)",
    )
    grading.add_argument(
        "--repeat",
        type=whole_number(1, 1000),
        metavar="N",
        help="check N fresh copies of each submission, with consecutive seeds (default: 1)",
    )
    grading.add_argument(
        "--time-limit",
        type=whole_number(1, 86_400),
        metavar="SECONDS",
        help=f"maximum duration of a run (default: {TIME_LIMIT_S} with --rules, --repeat or several"
        " submissions, and otherwise none)",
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
        type=whole_number(0, SEEDS - 1),
        metavar="N",
        help="random seed that determines the purchases (default: random)",
    )
    parser.add_argument(
        "--output",
        metavar="DIR",
        default=OUTPUT,
        help=f"directory for {', '.join(report.FILES)}, or for {gradebook.FILES[0]} and the"
        f" reports of many runs (default: {OUTPUT})",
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
    """Run the command. Exit status 1 always means that a checked store violated a requirement, so
    file errors are raised as CommandLineError (status 2)."""
    if arguments.edition and not arguments.init:
        raise CommandLineError("--edition requires --init", "set `edition` in the file instead")
    if arguments.like and not arguments.init:
        raise CommandLineError("--like requires --init", "describe the store in the file instead")
    try:
        return (_init if arguments.init else _check)(arguments, console)
    except FileError as error:
        raise CommandLineError(str(error)) from None
    except OSError as error:
        raise CommandLineError(f"{error.filename or 'output'}: {error.strerror}") from None


def _is_grading(arguments: argparse.Namespace) -> bool:
    return len(arguments.file) > 1 or arguments.rules is not None or arguments.repeat is not None


def _init(arguments: argparse.Namespace, console: Console) -> int:
    if _is_grading(arguments) or arguments.time_limit:
        raise CommandLineError("--init takes one file, and no --rules, --repeat or --time-limit")
    design = arguments.like or ""
    edition = designs().get(number_of(design), arguments.edition or "toys")
    if arguments.edition not in (None, edition):
        raise CommandLineError(f"design {design} has edition {edition}", "omit --edition")
    path = lab_file.locate(arguments.file[0])
    with path.open("x", encoding="utf-8") as file:
        file.write(lab_file.template(edition, design))
    console.line(f"Wrote {path}. Enter your items, commands and ports, and run the check.")
    return 0


def _progress(console: Console) -> Callable[[str], None]:
    """Return a progress callback that prints each step on a new line instead of overwriting the
    previous step. The steps contain verdicts and advice, and precede long waits."""
    return lambda text: console.progress(report.one_line(text), keep=True)


def _wants_report(arguments: argparse.Namespace) -> bool:
    """Whether to write a report. Without a readable lab file, the user is probably in the wrong
    directory, so only the options of a grader's script ask for one."""
    if _is_grading(arguments) or arguments.json or arguments.output != OUTPUT:
        return True
    return os.access(lab_file.locate(arguments.file[0]), os.R_OK)


def _check(arguments: argparse.Namespace, console: Console) -> int:
    rules = None if arguments.rules is None else Rules(Path(arguments.rules))
    output = Path(arguments.output)
    if wants_report := _wants_report(arguments):
        output.mkdir(parents=True, exist_ok=True)
    # Delete the previous report first, so that a grader cannot mistake it for the result if this
    # run is killed.
    report.clear(output)
    seed = random.randrange(1_000_000) if arguments.seed is None else arguments.seed
    if _is_grading(arguments):
        with gradebook.reserved(output):
            book, interrupted = _grade(arguments, rules, output, seed)
        plain, (summary, details) = book.to_plain(), book.blocks()
        written = ", ".join(str(output / name) for name in gradebook.FILES[:2])
    else:
        path, progress = lab_file.locate(arguments.file[0]), _progress(console)
        store = Submission(path, arguments.checks or (), progress, arguments.time_limit, output)
        plain, interrupted = store.check_in_place(seed), store.interrupted
        if wants_report:
            report.write(plain, output)
        if store.file_error and not arguments.json:
            raise CommandLineError(report.one_line(store.file_error))
        summary, details = report.summary(plain), report.details(plain) + report.to_read(plain)
        written = str(output / report.FILES[0])
    if arguments.json:
        console.line(json.dumps(plain, indent=1))
    else:
        writer.show(console, *details)
        console.line()
        writer.show(console, *summary)
        console.line(f"Report: {written}")
    return 130 if interrupted else EXIT_STATUS[plain["verdict"]]


def _grade(
    arguments: argparse.Namespace, rules: Rules | None, output: Path, seed: int
) -> tuple[gradebook.Gradebook, bool]:
    """Check each submission in turn. Returns the gradebook, and whether grading was interrupted."""
    names, repeat, errors = arguments.file, arguments.repeat or 1, Console(sys.stderr)
    book = gradebook.Gradebook(names, repeat, output, arguments.rules or "")
    shared = (arguments.checks or (), _progress(errors), arguments.time_limit or TIME_LIMIT_S)
    with suppress(KeyboardInterrupt), stop_signals_interrupt():
        for index, name in enumerate(names):
            store = Submission(lab_file.locate(name), *shared, output, rules)
            for number in range(repeat):
                place = f"submission {index + 1} of {len(names)}, run {number + 1} of {repeat}"
                errors.title(f"{report.one_line(name)} ({place})")
                book.add(index, plain := store.check_copy((seed + number) % SEEDS))
                store.progress(f"{place}: {plain['verdict']}")
                if store.interrupted:
                    return book, True
                if store.exhausted:
                    break
        return book, False
    return book, True
