"""Runs a Python script in a child process, which can crash without harming this one."""

import subprocess
import sys
from typing import BinaryIO


def run_script(path: str, source: BinaryIO, *arguments: str) -> tuple[int, bytes, str]:
    """Run the script at `path` with `source` as its standard input. Returns its exit status
    (negative for a signal), standard output and standard error. Raises OSError."""
    # -P keeps the script's directory out of `sys.path`, where its files could shadow other modules.
    command = [sys.executable, "-P", path, *arguments]
    done = subprocess.run(command, stdin=source, capture_output=True, check=False)  # noqa: S603
    return done.returncode, done.stdout, done.stderr.decode(errors="replace")
