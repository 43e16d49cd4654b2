"""Extracts commands from Markdown and compares their output with the documented output."""

import re
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final

from tests.support.processes.terminal import Terminal, blocks, skip_without_namespaces
from tests.support.repository import ROOT

VARYING: Final = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+Z|[0-9a-f]{16}-\d+")
"""A time or a history id, which differs from run to run."""


def steps(text: str) -> Iterator[tuple[str, str]]:
    """Each block of commands, with what one should see: the block after it, or nothing."""
    found = blocks(text)
    for (language, commands), (following, seen) in zip(found, [*found[1:], ("", "")], strict=True):
        if not language:
            yield commands, seen if following == "text" else ""


def section(page: str, heading: str) -> str:
    """The text of a page between this heading and the next."""
    _, found, rest = (ROOT / page).read_text("utf-8").partition(f"# {heading}\n")
    assert found, f"{page} has no heading {heading!r}"
    return rest.partition("\n##")[0]


def is_seen(wanted: str, printed: str) -> bool:
    """Whether the output has these lines in this order; `…` stands for anything."""
    return re.search(_pattern(wanted), _normalized(printed)) is not None


def _normalized(text: str) -> str:
    return "\n".join(" ".join(line.split()) for line in text.splitlines())


def _pattern(wanted: str) -> str:
    lines = (re.escape(line).replace("…", ".*") for line in _normalized(wanted).splitlines())
    return "(?s:.*)".join(f"(?m:^{each}$)" for each in lines)


class WorkedExamples:
    """Runs examples that show the output of one real run, with its times and history ids.

    Each such value stands for the value that this run prints in its place, also in later commands.
    A command must succeed, unless its comment says "exits with N". "asks first" gets `--yes`.
    """

    def __init__(self, paths: Mapping[str, Path]) -> None:
        """`paths` replaces the directories that the examples name."""
        self._actual = {shown: str(path) for shown, path in paths.items()}

    def follow(self, terminal: Terminal, text: str) -> None:
        """Run each block of commands in the text, and compare its output."""
        found = list(steps(text))
        assert found, f"no commands in: {text}"
        for commands, wanted in found:
            printed = "".join(self._run(terminal, each) for each in commands.splitlines())
            self.expect(wanted, printed)

    def expect(self, wanted: str, printed: str) -> None:
        """Like `is_seen`. A value that the example repeats must repeat in the output too."""
        shown, pattern = VARYING.findall(wanted), _pattern(wanted)
        for value in set(shown):
            pattern = pattern.replace(re.escape(value), f"({VARYING.pattern})")
        found = re.search(pattern, _normalized(printed))
        assert found, f"documented:\n{wanted}\nprinted:\n{printed}"
        for value, actual in zip(shown, found.groups(), strict=True):
            assert self._actual.setdefault(value, actual) == actual, f"{value} in:\n{printed}"

    def _run(self, terminal: Terminal, line: str) -> str:
        command, _, comment = line.partition(" # ")
        command = " ".join(self._actual.get(word, word) for word in command.split())
        if command.startswith("emporium up"):
            return terminal.up(command)
        status = re.search(r"exits with (\d)", comment)
        consent = " --yes" * ("asks first" in comment)
        return terminal.run(f"{command}{consent}; test $? = {status[1] if status else 0}")


def repository_terminal(home: Path) -> Iterator[Terminal]:
    """The body of a fixture: a shell in the repository, with its own home and network."""
    skip_without_namespaces()
    made = Terminal(home, Path(sys.executable).parent)
    made.run(f"cd {ROOT}")
    yield made
    made.close()
