"""The settings of a run, from its environment. Unknown names are refused."""

import os
import re
import shlex
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from emporium_tools.errors import ToolError

PREFIX: Final = "E2E_"
CI, FULL, RELEASE = "ci", "full", "release"
SUITES: Final = (CI, FULL, RELEASE)
"""Each includes the tests of the previous suite."""
REPEATS: Final = {CI: 1, FULL: 1, RELEASE: 2}
NAMESPACE: Final = "emporium-e2e"
PURCHASES: Final = 500
MOST: Final = 100_000
NAMES: Final = (
    *("CONTEXT", "REGISTRY", "TAG", "NAMESPACE"),
    *("KEEP", "SUITE", "NAMES", "REPEATS", "ROUNDS", "PURCHASES", "MODE"),
    *("HELM", "VALUES", "JOB_ARGS"),
)
HELM_TOOLS: Final = {"3": "helm", "4": "helm4"}
"""The pinned tool for each major version of Helm."""
MODES: Final = ("leader", "raft")
"""The modes besides that of the chart's defaults, in which the scenarios run."""


@dataclass(frozen=True, slots=True)
class Settings:
    """The settings of one run. `context`, `registry` and `tag` are empty unless a cluster is
    named."""

    context: str = ""  # of the kubeconfig, for an existing cluster
    registry: str = ""  # of the images for that cluster
    tag: str = ""
    namespace: str = NAMESPACE
    keep: bool = False  # don't remove the cluster and the store at the end
    suite: str = FULL
    names: tuple[str, ...] = ()  # chosen scenarios; empty: those of the suite
    repeats: int = REPEATS[FULL]  # of each timed fault
    rounds: int = 1  # of all chosen scenarios
    purchases: int = PURCHASES  # under load, in each scenario
    mode: str = ""  # in which pods are deleted too; empty: see `modes_of`
    helm: str = ""  # a key of HELM_TOOLS; empty: the cluster type's default
    values: tuple[Path, ...] = ()  # additional values files for the chart
    job_args: tuple[str, ...] = ()  # additional arguments of the scenario job


def read(environ: Mapping[str, str]) -> Settings:
    """Read the settings. Raises ToolError, which names the wrong value and the allowed ones."""
    given = {
        name.removeprefix(PREFIX): value.strip()
        for name, value in environ.items()
        if name.startswith(PREFIX) and value.strip()
    }
    unknown = sorted(set(given) - set(NAMES))
    if unknown:
        known = " ".join(PREFIX + name for name in NAMES)
        raise ToolError(
            f"unknown setting {', '.join(PREFIX + u for u in unknown)}", f"allowed: {known}"
        )
    if given.get("CONTEXT") and not given.get("REGISTRY"):
        raise ToolError(
            f"E2E_CONTEXT={given['CONTEXT']} requires E2E_REGISTRY",
            "push the images to E2E_REGISTRY/emporium/ROLE:E2E_TAG with `make"
            " images-push`; E2E_TAG defaults to the chart version",
        )
    if not given.get("CONTEXT") and (given.get("REGISTRY") or given.get("TAG")):
        raise ToolError(
            "E2E_REGISTRY and E2E_TAG apply only to an existing cluster",
            "set E2E_CONTEXT, or unset them to build the images from this checkout",
        )
    suite = _choice(given, "SUITE", SUITES) or FULL
    return Settings(
        context=given.get("CONTEXT", ""),
        registry=given.get("REGISTRY", "").rstrip("/"),
        tag=given.get("TAG", ""),
        namespace=_namespace(given.get("NAMESPACE", NAMESPACE)),
        keep=_choice(given, "KEEP", ("0", "1")) == "1",
        suite=suite,
        names=tuple(given.get("NAMES", "").split()),
        repeats=_number(given, "REPEATS", REPEATS[suite]),
        rounds=_number(given, "ROUNDS", 1),
        purchases=_number(given, "PURCHASES", PURCHASES),
        mode=_choice(given, "MODE", MODES),
        helm=_choice(given, "HELM", HELM_TOOLS),
        values=_values(given.get("VALUES", "")),
        job_args=_job_args(given.get("JOB_ARGS", "")),
    )


def modes_of(settings: Settings) -> tuple[str, ...]:
    """The modes in which the deletion scenarios are repeated: the given one, else all before a
    release."""
    if settings.mode:
        return (settings.mode,)
    return MODES if settings.suite == RELEASE else ()


def _choice(given: Mapping[str, str], name: str, allowed: Collection[str]) -> str:
    value = given.get(name, "")
    if value not in ("", *allowed):
        raise ToolError(f"{PREFIX}{name}={value}", f"allowed: {', '.join(allowed)}")
    return value


def _values(names: str) -> tuple[Path, ...]:
    paths = tuple(Path(name).absolute() for name in names.split(os.pathsep) if name)
    for path in paths:
        if not path.is_file():
            raise ToolError(
                f"{PREFIX}VALUES: {path} is not a file",
                f"allowed: values files, separated by {os.pathsep!r}",
            )
    return paths


def _job_args(text: str) -> tuple[str, ...]:
    try:
        return tuple(shlex.split(text))
    except ValueError as error:
        raise ToolError(f"{PREFIX}JOB_ARGS={text}: {error}", "use shell quoting") from error


def _number(given: Mapping[str, str], name: str, usual: int) -> int:
    value = given.get(name, str(usual))
    if not (value.isdecimal() and 1 <= int(value) <= MOST):
        raise ToolError(f"{PREFIX}{name}={value}", f"allowed: an integer from 1 to {MOST}")
    return int(value)


def _namespace(name: str) -> str:
    if not re.fullmatch(r"[a-z0-9]([a-z0-9-]{0,40}[a-z0-9])?", name) or name.startswith("kube-"):
        raise ToolError(
            f"{PREFIX}NAMESPACE={name}",
            "allowed: up to 42 lowercase letters, digits and hyphens, not starting with"
            " kube-; the namespace is deleted after the run",
        )
    return name
