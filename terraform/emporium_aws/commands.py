"""Runs programs, or prints them in a dry run."""

import json
import os
import re
import shlex
import shutil
import signal
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from emporium_aws.settings import ROOT
from emporium_tools.errors import ProgramError, ToolError
from emporium_tools.signals import deferred


@dataclass
class Runner:
    """Runs programs in the repository root, with shared environment variables."""

    dry_run: bool
    environment: dict[str, str]

    def require(self, *programs: str) -> None:
        """Raise ToolError if a program is missing."""
        missing = [name for name in programs if not shutil.which(name)]
        if missing and not self.dry_run:
            raise ToolError(
                f"not on PATH: {', '.join(missing)}", "see docs/operating/aws.md#prerequisites"
            )

    def run(
        self,
        *command: str | Path,
        capture: bool = False,
        stdin: str = "",
        variables: dict[str, str] | None = None,
    ) -> str:
        """Run a program, and show or return its output. Raises ProgramError."""
        variables = variables or {}
        words = [*(f"{name}={value}" for name, value in variables.items()), *map(str, command)]
        shown = shlex.join(words).replace(f"{ROOT}/", "")
        if self.dry_run or not capture:
            print(f"$ {shown}")
        if self.dry_run:
            return ""
        pipe = subprocess.PIPE if capture else None
        process = None
        try:
            with deferred():
                # In its own session, Terraform gets exactly one SIGINT. A second one would make it
                # exit without recording the resources that it is creating.
                process = subprocess.Popen(
                    command,
                    cwd=ROOT,
                    env=self.environment | variables,
                    stdin=subprocess.PIPE,
                    stdout=pipe,
                    stderr=pipe,
                    text=True,
                    start_new_session=True,
                )
            output, errors = process.communicate(stdin)
        except KeyboardInterrupt:
            if process is not None and process.poll() is None:
                os.killpg(process.pid, signal.SIGINT)
                print(f"Interrupted; waiting for {command[0]} (PID {process.pid}) to stop")
                process.communicate()
            raise
        if process.returncode:
            raise ProgramError(f"failed: {shown}\n{errors or ''}".strip(), errors or "")
        return output or ""

    def aws(self, *words: str) -> Any:
        """The AWS CLI's response; None in a dry run or if the resource does not exist."""
        try:
            return json.loads(self.run("aws", *words, "--output=json", capture=True) or "null")
        except ProgramError as error:
            if re.search(r"error occurred \((404|NoSuch\w+|\w*NotFound\w*)\)", error.output):
                return None
            raise

    def write(self, path: Path, text: str) -> Path:
        """Write a file that only this user can read, because chart values may contain secrets."""
        if not self.dry_run:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.touch(0o600)
            path.write_text(text, "utf-8")
        return path
