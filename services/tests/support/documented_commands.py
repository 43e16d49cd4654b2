"""Extracts commands from Markdown and compares their output with the documented output."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

from tests.support.processes.terminal import Terminal, blocks, skip_without_namespaces
from tests.support.repository import ROOT


def steps(text: str) -> Iterator[tuple[str, str]]:
    """Each block of commands, with what one should see: the block after it, or nothing."""
    found = blocks(text)
    for (language, commands), (following, seen) in zip(found, [*found[1:], ("", "")], strict=True):
        if not language:
            yield commands, seen if following == "text" else ""


def is_seen(wanted: str, printed: str) -> bool:
    """Whether the output has these lines in this order; `…` stands for anything."""
    patterns = (
        re.escape(" ".join(line.split())).replace("…", ".*") for line in wanted.splitlines()
    )
    lines = "\n".join(" ".join(line.split()) for line in printed.splitlines())
    return re.search("(?s:.*)".join(f"(?m:^{each}$)" for each in patterns), lines) is not None


def repository_terminal(home: Path) -> Iterator[Terminal]:
    """The body of a fixture: a shell in the repository, with its own home and network."""
    skip_without_namespaces()
    made = Terminal(home, Path(sys.executable).parent)
    made.run(f"cd {ROOT}")
    yield made
    made.close()
