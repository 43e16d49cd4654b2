"""The commands of the README and the introductory pages run and print the output shown."""

import json
import re

import pytest

from tests.support.documented_commands import is_seen, repository_terminal, steps
from tests.support.processes.terminal import Terminal
from tests.support.repository import ROOT

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]


@pytest.fixture
def terminal(tmp_path):
    """A shell in the repository."""
    yield from repository_terminal(tmp_path)


def follow(terminal: Terminal, page: str) -> None:
    """Run a page's commands, except those for containers, and compare their output."""
    for commands, seen in steps((ROOT / page).read_text("utf-8")):
        if re.search(r"(?m)^(docker|kind|helm|kubectl|terraform|make install)\s", commands):
            continue
        if commands.startswith("make up"):
            terminal.up(commands)
        else:
            output = terminal.run(commands, timeout_s=280)
            assert is_seen(seen, output), f"{page}: {commands}\n{output}"


def test_the_readme_does_what_it_says(terminal: Terminal) -> None:
    """The demo passes, and an order that is retried after the leader's death is placed once."""
    follow(terminal, "README.md")
    assert len(json.loads(terminal.run("emporium orders --json"))) == 1


def test_the_first_steps_and_the_selling_examples_work(terminal: Terminal) -> None:
    """The selling pages use the shop that the first steps leave running."""
    follow(terminal, "docs/start.md")
    for page in ("orders", "items", "rooms", "importing", "retries", "events", "python-client"):
        follow(terminal, f"docs/selling/{page}.md")
