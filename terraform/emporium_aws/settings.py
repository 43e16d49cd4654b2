"""Command-line options, and the locations of an environment's files."""

import argparse
import os
import re
import shlex
from pathlib import Path

from emporium_tools.errors import ToolError

ROOT = Path(__file__).resolve().parents[2]
TERRAFORM = ROOT / "terraform"
FORMATS = {
    "name": (
        r"(?!.*--)[a-z][a-z0-9-]{1,18}[a-z0-9]",
        "3 to 20 lowercase letters, digits and single inner hyphens, starting with a letter",
    ),
    "region": (r"[a-z]{2}(-[a-z]+){1,2}-[1-9]", "a region code such as eu-central-1"),
    "spread": (r"|none|soft|nodes", "none, soft or nodes"),
    "tag": (r"|\w[\w.-]{0,127}", "up to 128 letters, digits, underscores, dots and hyphens"),
}


def parse(verbs: list[str], arguments: list[str] | None) -> argparse.Namespace:
    """The validated options. Raises ToolError."""
    parser = argparse.ArgumentParser(
        prog="terraform/aws.py", description="Manage Emporium on AWS (see docs/operating/aws.md)."
    )
    region = os.getenv("AWS_REGION") or os.getenv("AWS_DEFAULT_REGION") or "us-east-1"
    add = parser.add_argument
    add("verb", choices=verbs, help="Action to run; each corresponds to a `make aws-*` target.")
    add("--name", default="emporium", help="Environment name (default: emporium).")
    add("--region", help="AWS region (default: $AWS_REGION, $AWS_DEFAULT_REGION or us-east-1).")
    for flag, kind in (("--var-file", "Terraform variables"), ("--values", "Helm values")):
        add(flag, action="append", default=[], type=Path, help=f"{kind} file; repeatable.")
    add("--tag", default="", help="Image tag (default: the version and a hash of the sources).")
    add("--spread", default="", help="Pod placement: none, soft or nodes (default: soft).")
    add("--args", default="", type=shlex.split, help="Scenario job arguments, as one string.")
    add("--unlock", metavar="ID", help="Release the state lock left by a killed run.")
    add("--s3-state", action="store_true", help="Keep a new environment's state in S3.")
    add("--keep-state", action="store_true", help="Keep the state bucket after destroying.")
    add("--patience", type=int, default=600, help="Seconds to wait for deletions (default: 600).")
    add("--dry-run", action="store_true", help="Print the commands without running them.")
    add("--yes", action="store_true", help="Skip confirmation prompts.")
    options = parser.parse_args(arguments)
    options.region = options.region or region
    for name, (pattern, allowed) in FORMATS.items():
        if not re.fullmatch(pattern, value := getattr(options, name), re.ASCII):
            raise ToolError(f"{name.upper()}={value!r} is invalid", f"use {allowed}")
    for path in options.values:
        read(path)
    for path in (*options.var_file, *TERRAFORM.glob("terraform.tfvars")):
        for name, value in re.findall(r'(?m)^\s*(name|region)\s*=\s*"(.*?)"', read(path)):
            if value != getattr(options, name):
                raise ToolError(f"{path} sets another {name}", f"pass {name.upper()}={value}")
    return options


def read(path: Path) -> str:
    """The text of a user's file. Raises ToolError."""
    try:
        return path.read_text("utf-8-sig")
    except (OSError, UnicodeError) as error:
        raise ToolError(f"cannot read {path} as UTF-8 text: {error}") from error
