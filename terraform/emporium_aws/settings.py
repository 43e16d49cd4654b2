"""The user's settings, and where the environment's files are kept."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from emporium_tools.errors import ToolError

ROOT: Final = Path(__file__).resolve().parents[2]
TERRAFORM: Final = ROOT / "terraform"
CHART: Final = ROOT / "charts" / "emporium"
ROLES: Final = ("frontend", "cache", "catalog", "order", "client")
TAG: Final = "emporium:environment"
"""The key of the tag that every resource of an environment has; its value is the name."""
REGION_TAG: Final = "emporium:region"
"""The key of the tag with the environment's region, for resources that are in no region."""

NAME: Final = re.compile(r"[a-z][a-z0-9-]{1,18}[a-z0-9]")
REGION: Final = re.compile(r"[a-z]{2}(-[a-z]+){1,2}-[1-9]")
DEFAULT_REGION: Final = "us-east-1"
SPREADS: Final = ("", "none", "soft", "nodes")
GIVEN_TWICE: Final = re.compile(r"(?m)^\s*(name|region)\s*=")


@dataclass(frozen=True, slots=True)
class Settings:
    """One environment, and the options of a target."""

    name: str = "emporium"
    region: str = DEFAULT_REGION
    dry_run: bool = False
    yes: bool = False
    variables: tuple[Path, ...] = ()
    values: tuple[Path, ...] = ()
    tag: str = ""
    spread: str = ""
    arguments: tuple[str, ...] = ()
    unlock: str = ""
    keep_state: bool = False
    patience_s: int = 600
    """How long AWS may continue to list resources that are being deleted."""
    stand_in: bool = False
    root: Path = ROOT

    @property
    def folder(self) -> Path:
        """The local files of this environment."""
        return self.root / "output" / "aws" / self.name

    @property
    def place(self) -> Path:
        """Where aws-up notes the environment's region and account."""
        return self.folder / "place.json"

    @property
    def kubeconfig(self) -> Path:
        """The environment's own file; the user's isn't changed."""
        return self.folder / "kubeconfig"

    @property
    def archive(self) -> Path:
        """The images that `make images` writes."""
        return self.root / "output" / "images" / "emporium.tar"

    def shown(self, path: Path) -> str:
        """A path as a user would type it."""
        return str(path.relative_to(self.root)) if path.is_relative_to(self.root) else str(path)


def region_of(given: str, environment: Mapping[str, str]) -> str:
    """The given region, or that of AWS's own variables."""
    for name in ("AWS_REGION", "AWS_DEFAULT_REGION"):
        given = given or environment.get(name, "")
    return given or DEFAULT_REGION


def check(settings: Settings) -> Settings:
    """The same settings. Raises ToolError for an invalid one."""
    if not NAME.fullmatch(settings.name) or "--" in settings.name:
        raise ToolError(
            f"NAME={settings.name!r} is not a valid environment name",
            "use 3 to 20 lowercase letters, digits and single hyphens; start with a letter"
            " and do not end with a hyphen",
        )
    if not REGION.fullmatch(settings.region):
        raise ToolError(
            f"REGION={settings.region!r} is not an AWS region",
            "use a region code such as us-east-1 or eu-central-1",
        )
    if settings.spread not in SPREADS:
        raise ToolError(f"SPREAD={settings.spread!r}", "must be none, soft or nodes")
    for path in (*settings.variables, *settings.values):
        if not path.is_file():
            raise ToolError(f"file not found: {path}")
    tfvars = settings.root / "terraform" / "terraform.tfvars"
    for path in (*settings.variables, *([tfvars] if tfvars.is_file() else [])):
        if found := GIVEN_TWICE.search(path.read_text("utf-8")):
            raise ToolError(
                f"{settings.shown(path)} sets `{found[1]}`, which the make targets set",
                f"remove the line, and pass {found[1].upper()}=... to every target",
            )
    return settings


def is_stand_in(environment: Mapping[str, str] = os.environ) -> bool:
    """Whether the targets talk to the tests' own AWS."""
    return environment.get("TF_VAR_stand_in", "").lower() in {"1", "true"}
