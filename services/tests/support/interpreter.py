"""Runs Python in a process that has imported nothing yet."""

import subprocess
import sys


def python(*arguments):
    """The output of a fresh interpreter, which must succeed without a warning."""
    command = [sys.executable, "-W", "error", *arguments]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout
