"""The commands of docs/selling/ticket-sale.md run as written and print the output shown there."""

import hashlib

import pytest

from tests.support.documented_commands import is_seen, repository_terminal, steps
from tests.support.repository import ROOT

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]


@pytest.fixture
def terminal(tmp_path):
    """A shell in the repository."""
    yield from repository_terminal(tmp_path)


def test_the_guide_sells_tickets(terminal):
    """The consumer also rebuilds the same state when its cursor has become invalid.
    A customer cannot compute a key, which would confirm an unpaid hold."""
    (up, _), *sale, (down, _) = steps((ROOT / "docs/selling/ticket-sale.md").read_text("utf-8"))
    terminal.up(up)
    for commands, expected in sale:
        output = terminal.run(commands)
        assert is_seen(expected, output), output
    state = output[output.index("early: ") :]
    assert state == expected

    guess = hashlib.sha256(b"hold c-7f3a/a1").hexdigest()
    lookup = f"curl -s http://127.0.0.1:8000/v1/purchases/{guess}"
    assert "unauthorized" in terminal.run(lookup)
    assert "unknown" in terminal.run(f'{lookup} -H "Authorization: Bearer $READ_TOKEN"')

    invalidate = f"UPDATE feed SET cursor = '2-{'0' * 32}'"  # noqa: S608
    script = "import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript(sys.argv[2])"
    terminal.run(f'python -c "{script}" ~/guests.db "{invalidate}"')
    assert terminal.run("python docs/ticket_sale/consumer.py ~/guests.db").endswith(state)
    terminal.run(down)
