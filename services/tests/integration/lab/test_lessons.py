"""The commands of docs/teaching/lessons.md run as written and print the output shown there."""

import re
import sys
from functools import partial
from typing import Final

import pytest

from tests.support.documented_commands import is_seen, repository_terminal, steps
from tests.support.processes.terminal import Terminal
from tests.support.repository import ROOT
from tests.support.waiting import eventually

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]

SEEN_S: Final = 90.0
LESSON: Final = re.compile(r"(?m)^## (?=[1-9]\. )")


def lessons() -> tuple[str, list[str]]:
    """The commands that start the store, and the text of each lesson."""
    before, *found = LESSON.split((ROOT / "docs/teaching/lessons.md").read_text("utf-8"))
    (setup,) = re.findall(r"(?s)activate\n(.*?)```", before)
    return setup, [text.partition("\n## ")[0] for text in found]


def shows(terminal: Terminal, commands: str, seen: str) -> bool:
    """Run the commands. Returns whether they print what the lesson says; without such lines they
    have to succeed."""
    printed = terminal.run(f"{commands}true" if seen else commands)
    sys.stdout.write(f"{commands}{printed}")  # pytest shows it, if the test fails
    return is_seen(seen, printed)


@pytest.fixture
def terminal(tmp_path):
    """A shell in the repository."""
    yield from repository_terminal(tmp_path)


def test_each_lesson_shows_what_it_says(terminal: Terminal) -> None:
    """What isn't there yet may come: a command with an expected output can be repeated."""
    setup, texts = lessons()
    assert texts
    terminal.up("emporium up --faults")  # as in the dev container
    terminal.run("emporium down")
    *preparation, up = setup.splitlines()
    terminal.run("\n".join(preparation))
    terminal.up(up)
    for lesson in texts:
        for commands, seen in steps(lesson):
            shown = partial(shows, terminal, commands, seen)
            eventually(shown, f"{commands} shows {seen}", SEEN_S, 0.2)
