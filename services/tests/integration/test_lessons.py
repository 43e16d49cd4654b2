"""The commands of docs/LESSONS.md and of the README do what these say, as they are written."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Final

import pytest

from tests.support.repository import ROOT
from tests.support.terminal import Terminal, blocks, skip_without_namespaces
from tests.support.waiting import eventually

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

SEEN_S: Final = 90.0
LESSON: Final = re.compile(r"(?m)^## (?=[1-9]\. )")


def lessons() -> tuple[str, list[str]]:
    """The command that starts the store, and the text of each lesson."""
    before, *found = LESSON.split((ROOT / "docs" / "LESSONS.md").read_text("utf-8"))
    (up,) = re.findall(r"(?m)^emporium up .*$", before)
    return up, [text.partition("\n## ")[0] for text in found]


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


def is_well(terminal: Terminal) -> bool:
    """Whether all replicas are voters and caught up, and catalog-0 leads."""
    cluster = json.loads(terminal.run("curl -s http://127.0.0.1:8000/v1/cluster"))
    groups = [each for each in cluster["replicas"] if each["role"] != "cache"]
    leader = cluster["leaders"]["catalog"] or {}
    return leader.get("id") == 0 and all(e.get("voter") and e["caught_up"] for e in groups)


def shows(terminal: Terminal, commands: str, seen: str) -> bool:
    """Run the commands. Returns whether they print what the lesson says; without such lines they
    have to succeed."""
    printed = terminal.run(f"{commands}true" if seen else commands)
    sys.stdout.write(f"{commands}{printed}")  # pytest shows it, if the test fails
    return is_seen(seen, printed)


@pytest.fixture
def terminal(tmp_path: Path) -> Iterator[Terminal]:
    """In the folder of the sources, with a home and a network of its own."""
    skip_without_namespaces()
    made = Terminal(tmp_path, Path(sys.executable).parent)
    made.run(f"cd {ROOT}")
    yield made
    made.close()


def test_each_lesson_shows_what_it_says(terminal: Terminal) -> None:
    """What isn't there yet may come: a command with an expected output can be repeated."""
    up, texts = lessons()
    assert len(texts) == 8
    terminal.up(up)
    for lesson in texts:
        eventually(partial(is_well, terminal), "the store is well", SEEN_S, 0.2)
        for commands, seen in steps(lesson):
            shown = partial(shows, terminal, commands, seen)
            eventually(shown, f"{commands} shows {seen}", SEEN_S, 0.2)


@pytest.mark.long
def test_the_readme_does_what_it_says(terminal: Terminal) -> None:
    """Its commands, up to those that need Docker. They print what it shows, with any numbers."""
    text = (ROOT / "README.md").read_text("utf-8").partition("\n## With Docker\n")[0]
    printed = ""
    for commands, seen in steps(text):
        if commands.startswith("make up"):
            terminal.up(commands)
        else:
            output = terminal.run(commands)
            assert is_seen(re.sub(r"\d+", "…", seen), output), output
            printed += output
    assert re.findall(r'"number":(\d+)', printed) == ["1", "2"]
    assert "noticed: no" in printed
