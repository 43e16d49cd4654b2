"""The README's commands start the five designs in a row, and each passes its own tests."""

import json
import re
import sys
from pathlib import Path

import pytest

from emporium.editions.design_names import NUMBERS
from tests.support.documented_commands import repository_terminal
from tests.support.repository import ROOT

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]

PROGRAMS = Path(__file__).parents[1] / "programs"
COMMANDS = {
    name: command
    for command, name in re.findall(r"`(make up LIKE=(\S+))`", (ROOT / "README.md").read_text())
}


@pytest.fixture
def terminal(tmp_path):
    """A shell in a checkout whose `data` directory is empty."""
    checkout = tmp_path / "checkout"
    checkout.mkdir()
    for each in ROOT.iterdir():
        if each.name != "data":
            (checkout / each.name).symlink_to(each)
    for shell in repository_terminal(tmp_path):
        shell.run(f"cd {checkout}")
        yield shell


def results(terminal, *paths, port=8000, options=""):
    """The `result` of each of the bookstore's responses."""
    urls = " ".join(f"'http://127.0.0.1:{port}/{path}'" for path in paths)
    output = terminal.run(f"curl --no-progress-meter {options} {urls}")
    return [json.loads(line)["result"] for line in output.splitlines()]


def bookstore(terminal):
    """Tests 1 to 4: search, lookup, a sell-out, and four buyers of three copies."""
    (found,) = results(terminal, "search?topic=distributed+systems")
    assert [book["item_number"] for book in found] == ["1", "2"]
    assert results(terminal, "lookup?item_number=1")[0]["stock"] == 3
    assert results(terminal, *["buy?item_number=1"] * 4) == ["Success"] * 3 + ["Failed"]
    race = results(terminal, *["buy?item_number=2"] * 4, options="--parallel --parallel-immediate")
    assert sorted(race) == ["Failed"] + ["Success"] * 3


def replicated_bookstore(terminal):
    """Also tests 5 to 8: the primary and then a backup crash, miss three sales, and recover."""
    bookstore(terminal)
    for port, left in ((8001, 3), (8002, 0)):
        assert results(terminal, "shutdown", port=port) == ["Succeed"]
        assert results(terminal, *["buy?item_number=4"] * 3) == ["Success"] * 3
        assert results(terminal, "recover", port=port) == ["Succeed"]
        assert results(terminal, "query_by_item?item_number=4", port=port)[0]["stock"] == left


def client(environment, program, arguments=""):
    """A market design's test: its client trades, and then reads back each of its orders."""

    def check(terminal):
        output = terminal.run(f"{environment} {sys.executable} {PROGRAMS / program} {arguments}")
        assert re.fullmatch(r"[1-9]\d+ orders, 0 wrong\n", output)

    return check


TESTS = {
    "bookstore": bookstore,
    "replicated-bookstore": replicated_bookstore,
    "stock-bazaar": client("FRONT=http://127.0.0.1:30001 p=0.8", "bazaar_002.py"),
    "toy-store": client("", "toys_004.py", "-p 0.7 -n 50 -i 127.0.0.1:8001"),
    "raft-toy-store": client("", "toys_003.py", "127.0.0.1 8080"),
}


def test_the_five_designs_start_in_a_row_and_pass_their_tests(terminal):
    """No design needs an option, or the removal of another design's data."""
    assert COMMANDS.keys() == NUMBERS.keys()
    for name, command in COMMANDS.items():
        terminal.up(command)
        TESTS[name](terminal)
        terminal.run(f"emporium down --data data/{name} && wait")
