"""A copy of the checkout, and the AWS mock."""

import json
import os
import select
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import cached

ROOT = Path(__file__).resolve().parents[2]
TERRAFORM = ROOT / "terraform"
# These limits only detect a hang.
START_S = 600
RUN_S = 1500
TEST_S = 3600
COPIED = ("terraform", "charts", "images", "requirements", "services")
MAKE = shutil.which("make") or "make"
MAKEFILE = "RUN := scenarios\ninclude terraform/aws.mk\n"
RANGE = 'api_allowed_cidrs = ["203.0.113.7/32"]\n'


@dataclass(frozen=True)
class StandIn:
    """An AWS that only this test run knows."""

    address: str
    programs: Path

    @property
    def environment(self) -> dict[str, str]:
        """Variables that direct Terraform and AWS's command line to the stand-in only."""
        return {
            "AWS_ENDPOINT_URL": self.address,
            # S3 Control prefixes the host with the account ID, and that name does not resolve.
            "HTTP_PROXY": self.address,
            "NO_PROXY": "127.0.0.1",
            "AWS_ACCESS_KEY_ID": "testing",
            "AWS_SECRET_ACCESS_KEY": "testing",
            "AWS_REGION": "us-east-1",
            "AWS_DEFAULT_REGION": "us-east-1",
            "AWS_EC2_METADATA_DISABLED": "true",
            "AWS_CONFIG_FILE": os.devnull,
            "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
            "CHECKPOINT_DISABLE": "1",
            "TF_IN_AUTOMATION": "1",
            "TF_VAR_stand_in": "true",
            "GOGC": "400",  # every command decodes the provider's large schema
        }

    def ask(self, *words: str) -> Any:
        """Ask it with AWS's own command line."""
        done = subprocess.run(
            [str(self.programs / "aws"), *words, "--output", "json"],
            env={**os.environ, **self.environment},
            capture_output=True,
            text=True,
            timeout=START_S,
            check=False,
        )
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout or "null")

    def control(self, command: str) -> None:
        """Send one of the mock's own commands; see stand_in/eks_memory.py."""
        with closing(HTTPConnection(self.address.removeprefix("http://"), timeout=RUN_S)) as mock:
            mock.request("POST", f"/mock/{command}")
            assert mock.getresponse().status == 200

    def tagged(self, name: str, key: str = "emporium:environment") -> list[str]:
        """The ARNs of all resources with an environment's tag."""
        words = ("resourcegroupstaggingapi", "get-resources", "--tag-filters")
        found = self.ask(*words, f"Key={key},Values={name}")
        return [each["ResourceARN"] for each in found["ResourceTagMappingList"]]


@contextmanager
def helper(module: str, *words: str) -> Iterator[str]:
    """A module of the stand-in's environment, which runs until its input closes: its first line."""
    process = subprocess.Popen(
        [cached.programs(cached.STAND_IN) / "python", "-m", module, *words],
        cwd=Path(__file__).parent,
        # The packages are installed uncompiled, so bytecode has to be cached on first import.
        env={**os.environ, "PYTHONDONTWRITEBYTECODE": ""},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    )
    assert process.stdin is not None
    assert process.stdout is not None
    with process.stdin, process.stdout:
        readable, _, _ = select.select([process.stdout], [], [], START_S)
        try:
            yield process.stdout.readline().strip() if readable else ""
        finally:
            process.stdin.close()
            process.wait(START_S)


@dataclass
class Checkout:
    """A copy of the files that Terraform and the make targets use."""

    root: Path
    environment: dict[str, str]

    def run(self, *command: str | Path, code: int = 0) -> str:
        """The output of a command that must exit with `code`."""
        done = subprocess.run(
            command,
            cwd=self.root,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=RUN_S,
            check=False,
        )
        assert done.returncode == code, done.stdout[-4000:] + done.stderr[-4000:]
        return done.stdout + (done.stderr if code else "")

    def make(self, *words: str, code: int = 0) -> str:
        """Run a make target. make exits with 2 after any failure."""
        return self.run(MAKE, *words, code=code)

    def terraform(self, *words: str, code: int = 0) -> str:
        """Run plain Terraform."""
        return self.run("terraform", "-chdir=terraform", *words, code=code)

    def changes(self, plan: str) -> dict[str, Any]:
        """The changes of a saved plan, by address."""
        found = json.loads(self.terraform("show", "-json", plan))["resource_changes"]
        return {
            each["address"]: each["change"]
            for each in found
            if each["change"]["actions"] != ["no-op"]
        }

    def write(self, name: str, text: str) -> None:
        """Write a file, relative to the root."""
        (self.root / name).write_text(text, "utf-8")


def copy(folder: Path, source: Path = ROOT) -> Path:
    """Copy a checkout, without any state, backend or variables of its user."""
    root = folder / "checkout"
    ignored = shutil.ignore_patterns(
        *("tests", "__pycache__", ".terraform", "*.tfstate*", "*override.tf*"),
        *("terraform.tfvars*", "*.auto.tfvars*"),
    )
    for name in COPIED:
        shutil.copytree(source / name, root / name, ignore=ignored)
    shutil.copy(source / "pyproject.toml", root)
    (root / "Makefile").write_text(MAKEFILE, "utf-8")
    return root


def script(path: Path, text: str) -> None:
    """Write a shell script that replaces a program."""
    path.parent.mkdir(exist_ok=True)
    path.write_text(f"#!/bin/sh\n{text}\n", "utf-8")
    path.chmod(0o755)
