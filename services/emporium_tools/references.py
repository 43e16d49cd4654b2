"""Generates the tables of docs/reference/ from the code: `make docs`.

A page is handwritten, except for blocks like this one:

    <!-- generated: HOST PORT *_OFFSET -->
    <!-- /generated -->

The opening comment selects the block's entries by name or glob pattern. Each entry goes into the
first block that selects it, and an entry that no block selects is an error.
"""

import fnmatch
import re
import sys
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Final

from emporium.cli.command_table import overview
from emporium.core.contracts.health.kinds import SEVERITY
from emporium.core.contracts.health.store_health import HealthProblem
from emporium.core.ops.config.setting_kinds import Kind
from emporium.core.ops.config.setting_records import TABLE
from emporium.core.ops.telemetry.meanings import COUNTERS, GAUGES
from emporium.core.ops.telemetry.metrics import FrontendMetrics, ReplicaMetrics
from emporium.core.ops.telemetry.problem_metrics import ProblemCollector
from emporium_tools import python_reference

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


def _listed(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def commands() -> tuple[str, dict[str, str]]:
    """No header, and the list of commands that `emporium --help` prints."""
    return "", {"overview": f"```text{overview()}\n```\n"}


def choices(kind: Kind[object]) -> str:
    """A sentence with the values of a setting, if they are fixed words other than Booleans."""
    found = re.fullmatch(r"\{(.*)\}", kind.metavar)
    return f" One of {_listed(found[1].split(','))}." if found and found[1] != "true,false" else ""


def settings() -> tuple[str, dict[str, str]]:
    """The table header, and the row of each setting."""
    return header("Setting", "Description", "Default"), {
        each.name: row(
            f"`{each.variable}`",
            sentence(each.meaning) + choices(each.kind),
            markdown(each.shown_default),
        )
        for each in TABLE
    }


def _labels(labels: Mapping[str, str]) -> str:
    """A metric's labels other than `role` and `id`, as in a query."""
    own = ",".join(each for each in labels if each not in ("role", "id", "le"))
    return f"{{{own}}}" if own else ""


def metrics() -> tuple[str, dict[str, str]]:
    """No header, and the name of each metric. A registry shows a metric's labels only once
    it has a series, so this records a sample of each."""
    replica = ReplicaMetrics("catalog", 0, "raft")
    replica.show(lambda: dict.fromkeys(GAUGES | COUNTERS, 0))
    replica.report("event")
    frontend = FrontendMetrics(0)
    frontend.request("route", 200, 0)
    frontend.watch_replicas({"member": bool})
    problems = [HealthProblem(kind, ("member", "peer"), 0, "") for kind in SEVERITY]
    frontend.registry.register(ProblemCollector(lambda: problems, 0))
    families = {each.name: each for one in (replica, frontend) for each in one.registry.collect()}
    names = {}
    for name, family in families.items():
        if not name.startswith("emporium_"):
            continue  # the library's process metrics exist only on Linux
        if not family.samples:
            raise ValueError(f"{name} has no series; record a sample in {__file__}")
        exported = f"{name}_total" if family.type == "counter" else name
        labels = _labels(family.samples[0].labels)
        names[exported.removeprefix("emporium_")] = f"`{exported}{labels}`\n"
    return "", names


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
