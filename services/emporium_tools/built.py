"""Runs `install` in a subprocess, so that the caller can limit its time and hide its progress."""

import sys
from pathlib import Path
from typing import Final

from emporium_tools.programs import run

SERVICES: Final = Path(__file__).resolve().parents[1]


def built_tool(name: str, deadline_s: float, *, show: bool = False) -> Path:
    """The path of a tool, installed at the first use. `show`: see `run`. Raises ToolError."""
    command = [sys.executable, "-B", "-m", "emporium_tools.install", name]
    printed = run(command, deadline_s, cwd=SERVICES, show=show).decode()
    return Path(printed.strip().splitlines()[-1])
