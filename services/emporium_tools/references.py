"""Generates the tables of docs/reference/ from the code: `make docs`.

A page is handwritten, except for blocks like this one:

    <!-- generated: HOST PORT *_OFFSET -->
    <!-- /generated -->

The opening comment selects the block's entries by name or glob pattern. Each entry goes into the
first block that selects it, and an entry that no block selects is an error.
"""

from __future__ import annotations

import argparse
import fnmatch
import os
import re
import sys
from collections.abc import Collection, Iterator, Mapping
from pathlib import Path
from typing import Final
from unittest import mock

from emporium.cli._selection.options import TITLE, add_routes
from emporium.cli._usage import arguments, subcommands
from emporium.cli.commands import GROUPS
from emporium.cli.main import build_parser
from emporium.contracts._health.kinds import SEVERITY
from emporium.contracts.store_health import HealthProblem
from emporium.ops.config.setting_kinds import PREFIX, Kind
from emporium.ops.config.setting_records import TABLE
from emporium.ops.telemetry.meanings import COUNTERS, GAUGES
from emporium.ops.telemetry.metrics import FrontendMetrics, ReplicaMetrics
from emporium.ops.telemetry.problem_metrics import ProblemCollector

DIRECTORY: Final = Path(__file__).resolve().parents[2] / "docs" / "reference"
BLOCK: Final = re.compile(r"(<!-- generated: ([^>]*) -->\n)(?:(?!<!--).*\n)*(<!-- /generated -->)")
CODE: Final = re.compile(r"`([^`]*)`|((?<![\w-])--\w[\w-]*|\$?EMPORIUM_\w+|s3://[\w/]*|~/[\w./]+)")


def markdown(text: str) -> str:
    """Plain text in Markdown, with options, variables and paths as code."""
    parts = CODE.sub(lambda found: f"`{found[1] or found[2]}`", text).split("`")
    parts[::2] = [re.sub(r"[\\*<$~\[]", r"\\\g<0>", part) for part in parts[::2]]
    return "`".join(parts)


def sentence(text: str) -> str:
    """A help text as a Markdown sentence."""
    text = markdown(text)
    return f"{text[:1].upper()}{text[1:].removesuffix('.')}."


def row(*cells: str) -> str:
    """One row of a table."""
    return "| " + " | ".join(cell.replace("|", r"\|") for cell in cells) + " |\n"


def header(*titles: str) -> str:
    """The first two lines of a table."""
    return row(*titles) + "|---" * len(titles) + "|\n"


def spelling(action: argparse.Action) -> list[str]:
    """The ways to type an argument. Argparse's own formatting differs between Python versions."""
    choices = "{" + ",".join(map(str, action.choices)) + "}" if action.choices else ""
    value = str(action.metavar or choices or action.dest.upper())
    forms = {"0": "", "?": f"[{value}]", "*": f"[{value} ...]", "+": f"{value} ..."}
    value = forms.get(str(action.nargs), value)
    return [f"{option} {value}".strip() for option in action.option_strings] or [value]


def _repeats_setting(action: argparse.Action) -> bool:
    """Whether its group lists the option, and the settings reference has the same description."""
    return bool(vars(action)["container"].description) and any(
        action.help == f"{each.meaning} (default: {each.shown_default})" for each in TABLE
    )


def _argument_row(action: argparse.Action) -> str:
    return row(f"`{'`, `'.join(spelling(action))}`", sentence((action.help or "") % vars(action)))


def command(parser: argparse.ArgumentParser, common: Collection[str] = ()) -> Iterator[str]:
    """The paragraphs about a command and its subcommands, without the `common` table rows."""
    shown = [a for a in arguments(parser) if a.dest != "help" and a.help != argparse.SUPPRESS]
    shown.sort(key=lambda action: bool(action.option_strings))
    needed = [spelling(a)[-1] for a in shown if a.required or not a.option_strings]
    usage = [parser.prog, *needed, *(["[OPTION ...]"] if len(needed) < len(shown) else [])]
    yield f"#{'#' * len(parser.prog.split())} {parser.prog}\n"
    yield f"{markdown(parser.description or '')}\n"
    yield f"```text\n{' '.join(usage)}\n```\n"
    for subcommand in subcommands(parser).values():
        yield from command(subcommand, common)
    mirrored = [action for action in shown if action.dest.startswith(PREFIX)]
    shared = [action for action in shown if _argument_row(action) in common]
    if own := [a for a in shown if a not in mirrored + shared and a.nargs != argparse.PARSER]:
        yield header("Argument", "Description") + "".join(
            _argument_row(action) for action in own if not _repeats_setting(action)
        )
    if shared:
        names = ", ".join(action.option_strings[-1] for action in shared)
        yield f"[{TITLE.capitalize()}](#{TITLE.replace(' ', '-')}): {markdown(names)}.\n"
    if mirrored:
        names = ", ".join(sorted(" or ".join(action.option_strings) for action in mirrored))
        yield f"It also takes these [settings](settings.md) as options: {markdown(names)}.\n"
    for group in dict.fromkeys(vars(action)["container"] for action in own):
        if group.description:
            names = ", ".join(a.option_strings[0] for a in own if vars(a)["container"] is group)
            yield sentence(f"{group.title}: {names}. {group.description}") + "\n"
    if parser.epilog:
        yield f"{markdown(parser.epilog)}\n"


def commands() -> tuple[str, dict[str, str]]:
    """The index of commands, and the section of each group."""
    with (  # the help shows defaults from the user's environment
        mock.patch.dict(os.environ, clear=True),
        mock.patch(
            "emporium.cli._selection.options.default_root", return_value="~/.local/state/emporium"
        ),
    ):
        parser, store_options = build_parser(), argparse.ArgumentParser(add_help=False)
        add_routes(store_options, "")
    common = list(map(_argument_row, arguments(store_options)))
    index, sections = header("Task", "Commands"), {}
    for title, modules in GROUPS.items():
        names = [name for each in modules.values() for name in each]
        index += row(title, ", ".join(f"[`{name}`](#emporium-{name})" for name in names))
        parts = [part for name in names for part in command(subcommands(parser)[name], common)]
        sections[title] = "\n".join([f"\n## {title}\n", *parts])
    index += f"\n## {TITLE.capitalize()}\n\n{header('Option', 'Description')}{''.join(common)}"
    return index, sections


def allowed(kind: Kind[object]) -> str:
    """The values of a setting, as a list if they are fixed words."""
    if choices := re.fullmatch(r"\{(.*)\}", kind.metavar):
        return ", ".join(f"`{word}`" for word in choices[1].split(","))
    return markdown(kind.allowed)


def settings() -> tuple[str, dict[str, str]]:
    """The table header, and the row of each setting."""
    return header("Setting", "Description", "Default", "Allowed values"), {
        each.name: row(
            f"`{each.variable}`",
            sentence(each.meaning),
            markdown(each.shown_default),
            allowed(each.kind),
        )
        for each in TABLE
    }


def metrics() -> tuple[str, dict[str, str]]:
    """The table header, and the row of each metric. A registry shows a metric's labels only once
    it has a series, so this records a sample of each."""
    replica = ReplicaMetrics("catalog", 0, "raft", deprecated=False)
    replica.show(lambda: dict.fromkeys(GAUGES | COUNTERS, 0))
    replica.report("event")
    frontend = FrontendMetrics(0, deprecated=False)
    frontend.request("route", 200, 0)
    frontend.watch_replicas({"member": bool})
    problems = [HealthProblem(kind, ("member", "peer"), 0, "") for kind in SEVERITY]
    frontend.registry.register(ProblemCollector(lambda: problems, 0))
    families = {each.name: each for one in (replica, frontend) for each in one.registry.collect()}
    rows = {}
    for name, family in families.items():
        if not name.startswith("emporium_"):
            continue  # the library's process metrics exist only on Linux
        if not family.samples:
            raise ValueError(f"{name} has no series; record a sample in {__file__}")
        labels = [f"`{label}`" for label in family.samples[0].labels if label != "le"]
        exported = f"{name}_total" if family.type == "counter" else name
        rows[exported.removeprefix("emporium_")] = row(
            f"`{exported}`",
            family.type,
            ", ".join(labels) or "none",
            sentence(family.documentation),
        )
    return header("Metric", "Type", "Labels", "Description"), rows


PAGES: Final = {"cli.md": commands, "settings.md": settings, "metrics.md": metrics}


def filled(page: str, first_lines: str, entries: Mapping[str, str]) -> str:
    """The page with its blocks regenerated. Raises ValueError."""
    left = dict(entries)

    def block(found: re.Match[str]) -> str:
        text = first_lines
        for pattern in found[2].split():
            if not (names := fnmatch.filter(left, pattern)):
                raise ValueError(f"remove {pattern} from its comment, because it selects nothing")
            text += "".join(map(left.pop, names))
        return f"{found[1]}\n{text}\n{found[3]}"

    page = BLOCK.sub(block, page)
    if left:
        raise ValueError(f"add {', '.join(left)} to a <!-- generated: ... --> comment")
    return page


def main() -> None:
    """Rewrite the stale pages, or none if any has an error."""
    stale = {}
    for name, generate in PAGES.items():
        old = (DIRECTORY / name).read_text("utf-8")
        try:
            if (new := filled(old, *generate())) != old:
                stale[name] = new
        except ValueError as error:
            sys.exit(f"docs/reference/{name}: {error}")
    for name, text in stale.items():
        (DIRECTORY / name).write_text(text, "utf-8")
    sys.stdout.write(f"Updated in docs/reference: {', '.join(stale) or 'nothing'}\n")


if __name__ == "__main__":
    main()
