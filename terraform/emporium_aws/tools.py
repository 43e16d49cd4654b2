"""Checks that tools and credentials exist before a target starts."""

from __future__ import annotations

import json
import re
import shutil
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from emporium_aws.commands import Runner
from emporium_tools.errors import ProgramError, ToolError

TERRAFORM: Final = (1, 11)
"""The first version that locks a state in S3 without another service."""
SOURCES: Final = {
    "terraform": "https://developer.hashicorp.com/terraform/install (1.11 or newer)",
    "aws": "https://docs.aws.amazon.com/cli/latest/userguide/getting-started-install.html",
    "kubectl": "https://kubernetes.io/docs/tasks/tools/",
    "helm": "https://helm.sh/docs/intro/install/",
    "skopeo": "https://github.com/containers/skopeo/blob/main/install.md",
    "buildah": "https://github.com/containers/buildah/blob/main/install.md",
    "docker": "https://docs.docker.com/engine/install/",
}
PUSHERS: Final = ("skopeo", "docker", "buildah")
"""Tools that can push an archive's images to a registry, the best first."""
SAMPLE_ACCOUNT: Final = "123456789012"


@dataclass(frozen=True, slots=True)
class Caller:
    """The identity that AWS sees."""

    account: str
    arn: str


def need(runner: Runner, *names: str) -> None:
    """Raises ToolError that names all tools that are missing or too old. A dry run needs none."""
    if runner.dry_run:
        return
    if missing := [name for name in names if shutil.which(name) is None]:
        raise ToolError(
            f"not on PATH: {', '.join(missing)}",
            "\n".join(f"{name}: {SOURCES[name]}" for name in missing),
        )
    if "terraform" in names:
        _check_terraform(runner)


def _check_terraform(runner: Runner) -> None:
    found = json.loads(runner.ask("terraform", "version", "-json"))["terraform_version"]
    version = tuple(int(part) for part in re.findall(r"\d+", found)[:2])
    if version < TERRAFORM:
        raise ToolError(f"terraform {found} is too old", f"terraform: {SOURCES['terraform']}")


def pusher(runner: Runner) -> str:
    """The tool that pushes. Raises ToolError when none works."""
    if runner.dry_run:
        return PUSHERS[0]
    for name in PUSHERS:
        if shutil.which(name) is None:
            continue
        if name != "docker" or runner.attempt("docker", "info").code == 0:
            return name
    raise ToolError(
        f"pushing images requires one of these on PATH: {', '.join(PUSHERS)}",
        "\n".join(f"{name}: {SOURCES[name]}" for name in PUSHERS)
        + "\ndocker also needs a running daemon (check with `docker info`)",
    )


def caller(runner: Runner) -> Caller:
    """The identity of the credentials. Raises ToolError that says how to log in."""
    sample = json.dumps({"Account": SAMPLE_ACCOUNT, "Arn": "arn:aws:iam::123456789012:user/you"})
    command: Sequence[str] = ("aws", "sts", "get-caller-identity", "--output", "json")
    try:
        found = json.loads(runner.ask(*command, sample=sample))
    except ProgramError as error:
        last = error.output.strip().splitlines()[-1:] or ["nothing"]
        raise ToolError(
            f"AWS authentication failed: {last[0]}",
            "set AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY,\nor log in with"
            " `aws sso login` or `aws configure`;\nthen check with `aws sts"
            " get-caller-identity`",
        ) from error
    return Caller(found["Account"], found["Arn"])
