"""Compares the activity logs of scenarios 1-8 with golden files that hold the expected lines.

An activity log is a text file in which a process or client records each of its operations. The
files in `golden_logs/` use the log format of the course designs (docs/teaching/presets.md). Each
section starts with a heading such as `## client`. `update` lines must be in every catalog replica's
log. All other lines of a role are pooled over its replicas, because any of them may have served the
request. When several clients race (scenario 4), lines are compared as a multiset and without the
client's number.

After a crash (scenarios 5-8), a request may be retried, so a client or the catalog may log it more
than once. Updates and orders must still appear exactly once.

The lines do not say who sent a request. So if other clients have used a shared store, a comparison
that does not match is skipped.
"""

import contextlib
import dataclasses
import difflib
import re
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from importlib import resources

from emporium.core.ops.terminal import plural
from emporium.lab.cluster.port import DeadlinePassedError
from emporium.lab.scenarios import books, log_marks, other_clients
from emporium.lab.scenarios.context import ScenarioContext

NAME = "golden logs"
CLIENT, CACHE = "client", "cache"
CATALOG_EACH, CATALOG_ALL, ORDER_ALL = "catalog each", "catalog all", "order all"
CATALOG_RETURNED = "catalog returned"  # the updates that a restarted replica logs
RESYNC = "resync,"
"""The prefix of the activity log line that a leader writes when it has to find the end of a
restarted replica's Raft log. The leader may already know the end, so the line is not compared."""
READ_TWICE = (1, 2)
"""Scenarios that read every item twice."""
SECTIONS = (CLIENT, CATALOG_EACH, CATALOG_RETURNED, CATALOG_ALL, ORDER_ALL)
"""The sections that are always compared. `CACHE` is compared only if the golden file has it."""
LISTINGS = ("query_by_topic,", "search,", "put_search_cache,")
"""The lines of a request for all items. No scenario sends one, but an open web UI does."""
_BASE = re.compile(r"http://[^/ ]+")
_CLIENT = re.compile(r"^Client\d+: ")


@dataclass(frozen=True, slots=True)
class Marks:
    """The number of lines in each activity log when the comparison starts. Only later lines are
    compared. `away` names a replica that was down at that time."""

    lengths: dict[str, int]
    client: int
    traffic: other_clients.Traffic
    away: str = ""


def load(number: int, variant: str = "") -> dict[str, list[str]]:
    """The golden logs of a scenario by section. `variant` is the suffix of the file's name. Raises
    ValueError for an unknown section."""
    folder = resources.files(__package__).joinpath("golden_logs")
    text = folder.joinpath(f"scenario{number}{variant}.log").read_text(encoding="utf-8")
    sections: dict[str, list[str]] = {name: [] for name in SECTIONS}
    current: list[str] = []
    for line in text.splitlines():
        if line.startswith("## "):
            name = line.removeprefix("## ")
            if name == CACHE:
                sections[CACHE] = []
            if name not in sections:
                raise ValueError(f"scenario{number}.log has an unknown section: {name}")
            current = sections[name]
        elif line and not line.startswith("# "):
            current.append(line)
    return sections


def _names(context: ScenarioContext) -> list[str]:
    roles = ("cache", "catalog", "order")
    return [replica.name for role in roles for replica in context.replicas(role)]


def _marked(context: ScenarioContext) -> tuple[str, ...]:
    """Return the roles to which `mark` sends a unique search. Activity log lines can be delayed, so
    `mark` waits for the line of that search to know that all earlier lines have arrived. Order
    replicas serve no searches, and need none, because the previous `compare` has already waited for
    all their lines."""
    return ("cache", "catalog") if context.cluster.cache_mode() == "server" else ("catalog",)


def mark(context: ScenarioContext, away: str = "") -> Marks:
    """Record the current end of each activity log, after waiting for delayed lines. `away` is a
    replica that is down. Raises DeadlinePassedError if the wait times out."""
    traffic = other_clients.traffic(context)
    marked = [replica for role in _marked(context) for replica in context.replicas(role)]
    lengths = log_marks.mark(context, [replica for replica in marked if replica.name != away])
    others = [name for name in _names(context) if name not in lengths]
    lengths.update({name: len(context.cluster.logs(name)) for name in others})
    return Marks(lengths, len(context.log.lines()), traffic, away)


def without(marks: Marks, name: str) -> Marks:
    """Exclude the log of replica `name`, which will be down, from the comparison."""
    rest = {each: length for each, length in marks.lengths.items() if each != name}
    return dataclasses.replace(marks, lengths=rest)


def written(context: ScenarioContext, marks: Marks, *, racing: bool) -> dict[str, list[str]]:
    """The lines logged since the marks, by section. Each catalog replica's `update` lines are under
    its own name, such as `catalog-0`."""
    sections: dict[str, list[str]] = {name: [] for name in (CACHE, CATALOG_ALL, ORDER_ALL)}
    for name, length in marks.lengths.items():
        lines = log_marks.without(context.cluster.logs(name)[length:])
        lines = [line for line in lines if line not in LISTINGS]
        role = name.rsplit("-", 1)[0]
        if role == "catalog":
            sections[name] = [line for line in lines if line.startswith("update,")]
            sections[CATALOG_ALL] += [line for line in lines if not line.startswith("update,")]
        else:
            sections[CACHE if role == "cache" else ORDER_ALL] += lines
    client = context.log.lines()[marks.client :]
    sections[CLIENT] = [_BASE.sub("http://127.0.0.1:8000", line) for line in client]
    if racing:
        sections[CLIENT] = [_CLIENT.sub("", line) for line in sections[CLIENT]]
    return sections


def _expected(
    number: int, context: ScenarioContext, marks: Marks, variant: str, *, racing: bool
) -> dict[str, list[str]]:
    expected = load(number, variant)
    each, returned = expected.pop(CATALOG_EACH), expected.pop(CATALOG_RETURNED)
    for name in marks.lengths:
        if name.startswith("catalog-"):
            expected[name] = returned if name == marks.away else each
    if context.cluster.cache_mode() != "server":
        expected.pop(CACHE, None)
    if context.cluster.cache_mode() == "off" and number in READ_TWICE:
        expected[CATALOG_ALL] *= 2  # without a cache, the catalog also logs the second read
    if racing:
        expected[CLIENT] = [_CLIENT.sub("", line) for line in expected[CLIENT]]
    return expected


def _difference(
    expected: list[str], found: list[str], *, in_order: bool, repeats: bool = False
) -> str:
    if repeats and set(expected) == set(found) and Counter(found) >= Counter(expected):
        return ""
    if not in_order:
        expected, found = sorted(expected), sorted(found)
    if expected == found:
        return ""
    return "\n".join(difflib.unified_diff(expected, found, "golden", "log", n=0, lineterm=""))


def _add_to_transcript(context: ScenarioContext, marks: Marks) -> None:
    context.transcript.add("Log of the clients", context.log.lines()[marks.client :])
    for name, length in marks.lengths.items():
        lines = log_marks.without(context.cluster.logs(name)[length:])
        context.transcript.add(f"Activity log of {name}", lines)


def compare(
    context: ScenarioContext,
    number: int,
    marks: Marks,
    *,
    racing: bool = False,
    words: Mapping[str, str] | None = None,
    variant: str = "",
) -> None:
    """Check that the logs match the golden file, allowing followers time to catch up. `words` maps
    placeholders in the file to values from this run. Passing `words`, even if empty, also allows
    duplicate lines from retried requests, which the crash scenarios need."""
    if context.books.items:
        _add_to_transcript(context, marks)
        context.result.skipped[NAME] = "other clients place orders, so the test buys its own items"
        return
    expected = _expected(number, context, marks, variant, racing=racing)
    for name, value in (words or {}).items():
        expected = {k: [line.replace(name, value) for line in v] for k, v in expected.items()}
    in_order = set() if racing else {CLIENT, CACHE}
    repeated = set() if words is None else {CLIENT, CATALOG_ALL}
    found: dict[str, list[str]] = {}

    def difference(name: str, lines: list[str]) -> str:
        how = {"in_order": name in in_order, "repeats": name in repeated}
        own = [line for line in found.get(name, []) if not line.startswith(RESYNC)]
        return _difference(lines, own, **how)

    disturbed = False

    def is_decided() -> bool:
        nonlocal disturbed
        found.clear()
        found.update(written(context, marks, racing=racing))
        if not any(difference(name, lines) for name, lines in expected.items()):
            return True
        disturbed = other_clients.traffic(context).since(marks.traffic)
        return disturbed

    with contextlib.suppress(DeadlinePassedError):  # the checks below show the difference
        context.cluster.wait_until(is_decided, context.options.settle_s, "the logs are complete")
    _add_to_transcript(context, marks)
    if disturbed:
        context.result.skipped[NAME] = "other clients' requests are in the activity logs"
        return
    for name, lines in sorted(expected.items()):
        wrong = difference(name, lines)
        if wrong or lines:
            detail = wrong or plural(len(lines), "line")
            context.check(f"golden log: {name}", not wrong, detail, untouched=books.ALL)
