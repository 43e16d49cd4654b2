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
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Final
from unittest import mock

from emporium.cli.command_table import GROUPS
from emporium.cli.main import build_parser
from emporium.cli.selection.options import TITLE
from emporium.cli.shared.option_groups import ITEM_FILE
from emporium.cli.shared.setting_options import option_of
from emporium.cli.shared.usage import arguments, subcommands
from emporium.core.contracts.health.kinds import SEVERITY
from emporium.core.contracts.health.store_health import HealthProblem
from emporium.core.contracts.roles import ROLES
from emporium.core.ops.config.setting_kinds import PREFIX, Kind
from emporium.core.ops.config.setting_records import TABLE
from emporium.core.ops.telemetry.meanings import COUNTERS, GAUGES
from emporium.core.ops.telemetry.metrics import FrontendMetrics, ReplicaMetrics
from emporium.core.ops.telemetry.problem_metrics import ProblemCollector
from emporium_tools import python_reference

DIRECTORY: Final = Path(__file__).resolve().parents[2] / "docs" / "reference"
SERVICE: Final = "service options"
BLOCK: Final = re.compile(r"(<!-- generated: ([^>]*) -->\n)(?:(?!<!--).*\n)*(<!-- /generated -->)")
CODE: Final = re.compile(r"`([^`]*)`|((?<![\w-])--\w[\w-]*|\$?EMPORIUM_\w+|s3://[\w/]*|~/[\w./]+)")
SHORT_KINDS: Final = {  # settings.md explains each once; a changed text appears in full again
    "distinct comma-separated host:port pairs, in ID order": "distinct host:port pairs",
    "a readable file with 1 to 2 lines of at least 16 characters": "a secret file",
    "an existing file (TLS requires a certificate, a key and a CA file)": "an existing file",
}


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


def _entry(action: argparse.Action) -> str:
    text = ((action.help or "") % vars(action)).removesuffix(" (default: none)")
    return f"- `{'`, `'.join(spelling(action))}`: {sentence(text)}\n"


def _names(actions: Iterable[argparse.Action]) -> str:
    return markdown(", ".join(" or ".join(_long_options(each)) for each in actions))


def _long_options(action: argparse.Action) -> list[str]:
    return [each for each in action.option_strings if each.startswith("--")]


def _link(text: str, heading: str) -> str:
    return f"[{text}](#{heading.replace(' ', '-')})"


def _shown(parser: argparse.ArgumentParser) -> list[argparse.Action]:
    """The positional arguments in their order, and then the options."""
    shown = [a for a in arguments(parser) if a.dest != "help" and a.help != argparse.SUPPRESS]
    shown = [action for action in shown if action.nargs != argparse.PARSER]
    return sorted(shown, key=lambda action: bool(action.option_strings))


def _is_setting(action: argparse.Action) -> bool:
    """Whether the settings reference describes the option under the same name."""
    return action.dest.startswith(PREFIX) or any(
        option_of(each) in action.option_strings
        and action.help == f"{each.meaning} (default: {each.shown_default})"
        for each in TABLE
    )


def _group(action: argparse.Action) -> str:
    return str(vars(action)["container"].title)


def _described(actions: list[argparse.Action]) -> Iterator[str]:
    """A list of the arguments, and the names of those that are settings or are remembered."""
    if own := [each for each in actions if not _is_setting(each)]:
        yield "".join(map(_entry, own))
    lists: dict[str, list[argparse.Action]] = {}
    for each in sorted(actions, key=_long_options):
        if _group(each).endswith("(remembered)"):
            lists.setdefault(_group(each).capitalize(), []).append(each)
        elif _is_setting(each):
            lists.setdefault("[Settings](settings.md)", []).append(each)
    yield from (f"{title}: {_names(listed)}.\n" for title, listed in sorted(lists.items()))


class CommandPages:
    """Describes each option once: in a shared section, or under the first command that has it."""

    def __init__(self, shared: Mapping[str, list[argparse.Action]], json: argparse.Action) -> None:
        """`shared` has the options of each shared section. The introduction describes `json`."""
        self._shared = shared
        self._homes = {_entry(a): title for title, each in shared.items() for a in each}
        self._homes[_entry(json)] = ""

    def paragraphs(self, parser: argparse.ArgumentParser) -> Iterator[str]:
        """The paragraphs about a command and its subcommands."""
        yield f"#{'#' * len(parser.prog.split())} {parser.prog}\n"
        yield f"{markdown(parser.description or '')}\n"
        by_home: dict[str, list[argparse.Action]] = {}
        for each in _shown(parser):
            by_home.setdefault(self._home(each, parser.prog), []).append(each)
        yield from _described(by_home.pop(parser.prog, []))
        if by_home:
            references = (self._reference(home, by_home[home]) for home in sorted(by_home))
            yield f"Shared options: {'; '.join(references)}.\n"
        if parser.epilog and SERVICE not in by_home:
            yield f"{markdown(parser.epilog)}\n"
        for subcommand in subcommands(parser).values():
            yield from self.paragraphs(subcommand)

    def _home(self, action: argparse.Action, command: str) -> str:
        text = _entry(action)
        if action.dest.startswith(PREFIX):
            return SERVICE if self._homes.get(text) == SERVICE else command
        if action.required or not action.option_strings or _is_setting(action):
            return command
        return self._homes.setdefault(text, command)

    def _reference(self, home: str, actions: list[argparse.Action]) -> str:
        if not home:
            return _names(actions)
        if home not in self._shared:
            command = home.removeprefix("emporium ")
            options = ", ".join(f"`{spelling(each)[-1]}`" for each in actions)
            return f"{options} as in {_link(f'`{command}`', home)}"
        if len(actions) == len(self._shared[home]):
            return f"all {_link(home, home)}"
        return _link(_names(actions), home)


def commands() -> tuple[str, dict[str, str]]:
    """The index of commands with the shared options, and the section of each group."""
    with (  # the help shows defaults from the user's environment
        mock.patch.dict(os.environ, clear=True),
        mock.patch(
            "emporium.cli.selection.options.default_root", return_value="~/.local/state/emporium"
        ),
    ):
        parsers = subcommands(build_parser())
    options = _shown(parsers["import"])
    shared = {title: [a for a in options if _group(a) == title] for title in (TITLE, ITEM_FILE)}
    common = set.intersection(*({*map(_entry, _shown(parsers[role]))} for role in ROLES))
    shared[SERVICE] = [a for a in _shown(parsers["cache"]) if _entry(a) in common]
    pages = CommandPages(shared, next(each for each in options if each.dest == "json"))
    index, sections = header("Task", "Commands"), {}
    for title, modules in GROUPS.items():
        names = [name for each in modules.values() for name in each]
        index += row(title, ", ".join(_link(f"`{name}`", parsers[name].prog) for name in names))
        parts = [part for name in names for part in pages.paragraphs(parsers[name])]
        sections[title] = "\n".join([f"\n## {title}\n", *parts])
    for title, actions in shared.items():
        index += "\n".join([f"\n## {title.capitalize()}\n", *_described(actions)])
    return f"{index}\n{markdown(parsers['cache'].epilog or '')}\n", sections


def allowed(kind: Kind[object]) -> str:
    """The values of a setting, as a list if they are fixed words."""
    if choices := re.fullmatch(r"\{(.*)\}", kind.metavar):
        return ", ".join(f"`{word}`" for word in choices[1].split(","))
    return SHORT_KINDS.get(kind.allowed) or markdown(kind.allowed.removeprefix("an integer from "))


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


def _labels(labels: Mapping[str, str]) -> str:
    """How a metric's labels differ from `role` and `id`, which the introduction states."""
    own = ", ".join(f"`{each}`" for each in labels if each not in ("role", "id", "le"))
    return f" Labels: {own}." * bool(own) + " It has no `role` or `id`." * ("role" not in labels)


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
        exported = f"{name}_total" if family.type == "counter" else name
        rows[exported.removeprefix("emporium_")] = row(
            f"`{exported}`",
            family.type,
            sentence(family.documentation) + _labels(family.samples[0].labels),
        )
    return header("Metric", "Type", "Description"), rows


PAGES: Final = {
    "cli.md": commands,
    "settings.md": settings,
    "metrics.md": metrics,
    "python.md": python_reference.entries,
}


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
