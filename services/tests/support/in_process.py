"""Runs commands without the cost of starting an interpreter."""

import io
from contextlib import redirect_stdout

from emporium.cli import main as cli


def run_here(*words: str) -> str:
    """The output of a command, which must succeed and must not start a server."""
    with redirect_stdout(io.StringIO()) as output:
        code = cli.main(words)
    assert code == 0, output.getvalue()
    return output.getvalue()
