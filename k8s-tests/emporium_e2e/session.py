"""One run, from its settings to the page; the fixtures of `tests/` call these functions."""

import contextlib
import fcntl
import os
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from typing import Final

from emporium.lab.scenarios import job as job_program
from emporium.lab.scenarios import runner
from emporium_e2e import checker, cluster
from emporium_e2e.checker import NotRun, ThresholdRow, Verdict
from emporium_e2e.cluster import OUTPUT, ROOT, Cluster
from emporium_e2e.settings import CI, FULL, RELEASE, REPEATS, Settings
from emporium_e2e.settings import read as read_settings
from emporium_e2e.steps import Steps, report
from emporium_e2e.workload import JobOutcome, JobSettings, Shop, print_job_line
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

NOT_RUN: Final = ROOT / "k8s-tests" / "not_run.toml"
# The designs' own tests need their stores, so `make designs` runs those.
_KNOWN: Final = tuple(each for each in job_program.KNOWN if each not in runner.DESIGN_TESTS)
SCENARIOS: Final = {scenario.name: scenario for scenario in _KNOWN}
NEXT: Final = "next-version"
UPGRADE, ROLLBACK = "upgrade", "rollback"
PAGE: Final = "report.md"
JOB_S: Final = {CI: 1200.0, FULL: 1200.0, RELEASE: 4 * 3600.0}
"""Deadline of one round of the suite's scenarios."""
REPEAT_S: Final = 120.0
"""Added for each further fault of every kind; 60 s were measured on two processors."""
NOT_FINISHED: Final = "the run has not finished"
GIT_S: Final = 30.0
_JOB_STEP: Final = "run the scenario job"


@dataclass(frozen=True, slots=True)
class RunResult:
    """The result of the scenario job."""

    outcome: JobOutcome
    verdicts: dict[str, Verdict]
    rows: list[ThresholdRow]
    circumstances: dict[str, str]
    steps: Steps
    tests: Sequence[tuple[str, ...]] = ()  # see `checker.page`

    def troubles(self) -> list[str]:
        """The reason why the job has ended early, if it has."""
        return [f"scenario job: {self.outcome.trouble}"] if self.outcome.trouble else []

    def page(self, problems: Sequence[str]) -> str:
        """The whole run as Markdown, with `problems` outside of the job."""
        return checker.page(
            list(self.verdicts.values()),
            self.rows,
            self.circumstances,
            self.steps.done,
            [*self.troubles(), *problems],
            tests=self.tests,
        )


@contextlib.contextmanager
def only_run() -> Iterator[None]:
    """Refuse a second run of this checkout, which would use the same files, namespace and cluster,
    and delete the page of an earlier run. Raises ToolError."""
    OUTPUT.mkdir(parents=True, exist_ok=True)
    path = OUTPUT / "lock"
    with path.open("a+", encoding="utf-8") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            other = path.read_text("utf-8").strip() or "unknown"
            raise ToolError(
                f"another e2e run is active in this checkout (PID {other})",
                "wait for it to finish, or use another checkout and E2E_NAMESPACE",
            ) from None
        file.truncate(0)
        file.write(f"{os.getpid()}\n")
        file.flush()
        (OUTPUT / PAGE).unlink(missing_ok=True)
        yield


def read(environ: Mapping[str, str]) -> Settings:
    """The settings, with checked names of scenarios. Raises ToolError."""
    found = read_settings(environ)
    try:
        chosen = {one.name for one in runner.choose(found.names, _KNOWN)}
    except ValueError as error:
        raise ToolError(f"E2E_NAMES: {error}") from error
    if ROLLBACK in chosen and UPGRADE not in chosen:
        raise ToolError(
            f"E2E_NAMES: scenario {ROLLBACK} requires scenario {UPGRADE}",
            f"select both: {SCENARIOS[UPGRADE].number} {SCENARIOS[ROLLBACK].number}",
        )
    return found


def not_run() -> NotRun:
    """The scenarios that may be left out, by `not_run.toml`. Raises ToolError."""
    return checker.read_not_run(NOT_RUN, SCENARIOS, cluster.KINDS)


def excused_scenarios(settings: Settings, kind: str) -> dict[str, str]:
    """The scenarios that this run may leave out on this kind of cluster, with their reasons."""
    left_out = not_run()
    if not settings.names:
        return left_out.of(kind, *([] if settings.suite == RELEASE else [FULL]))
    picked = {scenario.name for scenario in runner.choose(settings.names, _KNOWN)}
    return {
        **left_out.of(kind),
        **{name: "not selected" for name in SCENARIOS if name not in picked},
    }


def scenarios_of(settings: Settings, kind: str) -> list[str]:
    """The scenarios of this run. Raises ToolError when there is none, since the job without names
    would run all."""
    excused = excused_scenarios(settings, kind)
    names = [name for name in SCENARIOS if name not in excused]
    if not names:
        reasons = "; ".join(f"{name}: {why}" for name, why in impossible(settings, kind).items())
        raise ToolError(f"no selected scenario can run on a cluster of type {kind}: {reasons}")
    return names


def impossible(settings: Settings, kind: str) -> dict[str, str]:
    """The chosen scenarios that this kind of cluster can't run, with their reasons."""
    if not settings.names:
        return {}
    picked = {scenario.name for scenario in runner.choose(settings.names, _KNOWN)}
    return {name: why for name, why in not_run().of(kind).items() if name in picked}


def job_deadline_s(settings: Settings) -> float:
    """The deadline for all rounds and faults together, in seconds."""
    further = max(0, settings.repeats - REPEATS[settings.suite])
    return (JOB_S[settings.suite] + further * REPEAT_S) * settings.rounds


def choose_cluster(settings: Settings) -> Cluster:
    """Choose a cluster and report the reason. Raises ToolError."""
    kind, why = cluster.choose(settings, cluster.Machine.here())
    report(f"cluster type: {kind} ({why})")
    return cluster.KINDS[kind](settings, why)


def scenario_steps(names: Sequence[str], rounds: int) -> list[str]:
    """The steps of `run_scenarios`: the job, and each scenario in each round."""
    chosen = [SCENARIOS[name] for name in names]
    again = [each for each in chosen if not each.fresh_store] * (rounds - 1)
    return [_JOB_STEP, *(f"scenario {each.number} {each.name}" for each in (*chosen, *again))]


def _show_job_line(steps: Steps, line: str) -> None:
    """Print a line of the job's log. A scenario's first and last line become those of a step."""
    name, _, text = f"scenario {line.lstrip()}".partition(": ")
    if name not in steps.plan:
        print_job_line(line)
    elif text == SCENARIOS[name.rpartition(" ")[2]].summary:
        steps.reach(name)
        steps.report(f"{name} ...")
        print_job_line(f"   {text}")
    else:
        steps.report(f"{name}: {text}")


def run_scenarios(shop: Shop, settings: Settings, steps: Steps) -> RunResult:
    """Run the job, judge its report and write the page. Raises ToolError."""
    kind = shop.cluster.kind
    names = scenarios_of(settings, kind)
    for name, why in impossible(settings, kind).items():
        report(f"skipping selected scenario {name}: {why}")
    job = JobSettings(
        names=tuple(names),
        repeats=settings.repeats,
        rounds=settings.rounds,
        purchases=settings.purchases,
        longest_gap_s=checker.LONGEST_GAP_S,
        deadline_s=job_deadline_s(settings),
        next_tag=cluster.NEXT_TAG if NEXT in names else "",
        extra_args=settings.job_args,
    )
    with steps.step(_JOB_STEP):
        outcome = shop.run_job(job, partial(_show_job_line, steps))
    reports = checker.read_reports(outcome.folders)
    known = [(scenario.number, name) for name, scenario in SCENARIOS.items()]
    verdicts = checker.judge(known, reports, excused_scenarios(settings, kind), outcome.trouble)
    by_name = {verdict.name: verdict for verdict in verdicts}
    found = RunResult(
        outcome, by_name, checker.thresholds(reports), circumstances(shop, settings), steps
    )
    print_result(found)
    write_page(found, [NOT_FINISHED])
    if any(verdict.word == checker.FAILED for verdict in verdicts):
        shop.keep_evidence()
    return found


def print_result(found: RunResult) -> None:
    """Print the failures and the thresholds. The job has printed its own verdicts."""
    for verdict in found.verdicts.values():
        if verdict.word == checker.FAILED:
            report(f"scenario {verdict.number} {verdict.name}: {verdict.word}: {verdict.why}")
    if measured := checker.comparison(found.rows):
        report(f"thresholds:\n{measured}")


def write_page(found: RunResult, problems: Sequence[str]) -> None:
    """Write the page."""
    (OUTPUT / PAGE).write_text(found.page(problems), encoding="utf-8")


def finish(found: RunResult, failed: Sequence[str], exit_code: int) -> list[str]:
    """Write the page once more at the end of the session, with the reasons why the run has `failed`
    besides its verdicts, and with the exit code where nothing else explains it. Returns all
    failures that are no verdict."""
    problems = list(failed)
    words = [*(v.word for v in found.verdicts.values()), *(test[1] for test in found.tests)]
    if exit_code and not (problems or found.troubles() or checker.FAILED in words):
        problems.append(f"pytest exited with status {exit_code}")
    write_page(found, problems)
    return [*found.troubles(), *problems]


def circumstances(shop: Shop, settings: Settings) -> dict[str, str]:
    """The circumstances of the run; unknown ones are left out."""
    found = {
        "date": datetime.now(UTC).strftime("%Y-%m-%d %H:%M UTC"),
        "cluster": f"{shop.cluster.kind} ({shop.cluster.why})",
        "machine": f"{os.cpu_count()} CPUs",
        "timed faults": f"{settings.repeats} per scenario",
        "rounds": str(settings.rounds),
    }
    with contextlib.suppress(ToolError):
        nodes = shop.kubectl.items("nodes")
        versions = {str(node["status"]["nodeInfo"]["kubeletVersion"]) for node in nodes}
        found["Kubernetes"] = f"{', '.join(sorted(versions))}, {len(nodes)} nodes"
    with contextlib.suppress(ToolError):
        found["Helm"] = shop.helm.raw("version", "--template={{.Version}}").decode()
    with contextlib.suppress(ToolError):
        command = ["git", "-C", str(ROOT), "describe", "--always", "--dirty"]
        found["commit"] = run(command, GIT_S).decode().strip()
    return found
