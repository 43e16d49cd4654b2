"""Decides for `emporium status` whether the store can sell, from the reports of its processes."""

import re
from collections.abc import Callable, Iterator
from dataclasses import asdict, dataclass, replace
from typing import Final

from emporium.cli.selection import advice
from emporium.cli.shared.console import Console
from emporium.cli.status.table import ProcessReport
from emporium.core.contracts.health.kinds import NEEDS_OPERATOR, SEEN_BY_FRONTENDS
from emporium.core.contracts.health.processes import process_of
from emporium.core.contracts.health.store_health import FrontendHealth, HealthProblem
from emporium.core.contracts.health.verdict import diagnose
from emporium.core.contracts.messages.bugs import CANNOT_APPLY
from emporium.core.contracts.roles import GROUPS

NOT_SELLING: Final = "not_selling"
"""The kind of problem for a frontend that cannot sell while another frontend can."""
_COMMAND: Final = re.compile(r"`emporium ([^`]+)`")
_MAY_RUN: Final = ("up", "silent")


@dataclass(frozen=True, slots=True)
class StoreHealth:
    """Whether the store can sell, and its problems. `selling` is None if that is unknown. `reason`
    explains why `selling` is False or None, and is otherwise empty."""

    selling: bool | None
    reason: str
    problems: tuple[HealthProblem, ...]

    @property
    def failed(self) -> bool:
        """Whether the store cannot sell, or has a problem that needs an operator."""
        return self.selling is False or any(p.severity in NEEDS_OPERATOR for p in self.problems)


def assess(
    reports: list[ProcessReport], command: Callable[[str], str] | None = None
) -> StoreHealth:
    """Combine the process reports into a verdict. The store can sell if any frontend says so,
    unless the replicas' reports contradict it.

    `command` is given only for a local store, whose processes were all queried directly. It adds
    the data directory to the commands that the remedies recommend.
    """
    frontends = [each for each in reports if each.role == "frontend" and each.state in _MAY_RUN]
    views = {f"frontend-{each.id}": each.health for each in frontends if each.health}
    reported = [*_failed_entries(reports), *(p for view in views.values() for p in view.problems)]
    if sells := any(view.selling for view in views.values()):
        reported = [each for each in reported if each.kind != "cannot_sell"] + _not_selling(views)
    if command:
        reported = [replace(each, remedy="") for each in reported if each.kind in SEEN_BY_FRONTENDS]
        reported += _unreachable(reports, views)
    processes = [process_of(asdict(each) | (each.gauges or {})) for each in reports]
    obstacle = "" if sells else _obstacle(views, len(frontends))
    reason, problems = diagnose(processes, reported, obstacle, local=command is not None)
    if command:
        problems = tuple(
            replace(each, remedy=_COMMAND.sub(lambda found: command(found[1]), each.remedy))
            for each in problems
        )
    else:
        problems = tuple(replace(each, remedy=advice.complete(each.remedy)) for each in problems)
    if reason or views:
        return StoreHealth(not reason, reason, problems)
    responding = any(each.state == "up" for each in frontends)
    reason = "the frontends do not report their health" if responding else "no frontend responds"
    return StoreHealth(selling=None, reason=reason, problems=problems)


def _failed_entries(reports: list[ProcessReport]) -> Iterator[HealthProblem]:
    """Find groups that stopped because they cannot apply a log entry. This uses the exit messages
    of their processes, because a group may stop before any frontend learns the cause."""
    led = {each.role for each in reports if each.leading}
    for each in reports:
        if each.role not in led and each.note.startswith(CANNOT_APPLY):
            text = f"the {each.role} group cannot apply a log entry"
            yield HealthProblem("failed_entry", (each.role,), None, text)


def _unreachable(
    reports: list[ProcessReport], views: dict[str, FrontendHealth]
) -> Iterator[HealthProblem]:
    """Report a broken link if a frontend considers a running frontend or cache to be down. These
    roles do not report their links, so the frontend cannot tell a broken link from a crash."""
    others = (each for each in reports if each.role not in GROUPS and each.state == "up")
    running = {f"{each.role}-{each.id}" for each in others}
    for name, view in views.items():
        for each in view.problems:
            if each.kind == "process_down" and running.issuperset(each.processes):
                ends = tuple(sorted((name, *each.processes)))
                text = f"the link between {' and '.join(ends)} is down"
                yield HealthProblem("link_down", ends, None, text)


def _obstacle(views: dict[str, FrontendHealth], frontends: int) -> str:
    """Explain why the frontends cannot sell. They are named unless all give the same reason."""
    distinct = {view.reason for view in views.values()}
    if len(distinct) == 1 and len(views) == frontends:
        return distinct.pop()
    return "; ".join(f"{view.reason} (seen by {name})" for name, view in views.items())


def _not_selling(views: dict[str, FrontendHealth]) -> list[HealthProblem]:
    return [
        HealthProblem(NOT_SELLING, (name,), None, f"{name} cannot sell: {view.reason}")
        for name, view in views.items()
        if not view.selling
    ]


def show(console: Console, health: StoreHealth) -> None:
    """Print the verdict and the problems. Problems with the same remedy are listed together."""
    console.line()
    if health.selling is None:
        console.line(f"It is unknown whether the store can sell: {health.reason}.", "yellow")
    elif not health.selling:
        console.line(f"The store cannot sell: {health.reason}.", "red")
    elif health.failed:
        console.line("The store can sell, but needs attention:", "red")
    elif health.problems:
        console.line("The store can sell, but is degraded:", "yellow")
    else:
        console.line("The store can sell.", "green")
    for remedy in dict.fromkeys(each.remedy for each in health.problems):
        for each in health.problems:
            if each.remedy == remedy and each.kind != "cannot_sell":  # already printed above
                console.line(f"  - {each.severity}: {each.text}")
        if remedy:
            console.line(f"    {remedy}", "bold")
