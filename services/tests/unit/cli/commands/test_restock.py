"""`restock` over a connection that loses requests or responses."""

import re

import pytest

from emporium import Client
from emporium.cli.commands.shop import edit_item
from emporium.cli.selection.store_client import operator_of
from tests.support.fakes.gateway import forward, gateway, respond
from tests.support.in_memory.frontend import TOKEN


@pytest.fixture
def restock(run, tmp_path):
    """Runs the command through a gateway's step."""
    (tmp_path / "token").write_text(TOKEN)

    def command(step, *words, code):
        with gateway(step) as url:
            where = ("--url", url, "--token-file", tmp_path / "token")
            return run("restock", "1", "5", *where, *words, code=code)

    return command


def test_a_lost_response_gives_the_key_for_a_safe_repetition(shop, restock):
    """The gateway loses the first response, and then the token, which ends the retries."""

    def anonymous(request):
        del request.environ["HTTP_AUTHORIZATION"]
        return forward(shop)(request)

    writes = iter([respond(502, after=forward(shop)), anonymous, forward(shop)])
    expected = shop.store.stock["1"] + 5

    def losing(request):
        return (forward(shop) if request.method == "GET" else next(writes))(request)

    [key] = re.findall(r"--key (\S+),", restock(losing, code=1).err)
    assert shop.store.stock["1"] == expected
    assert "->" not in restock(losing, "--key", key, code=0)  # no preview of a second restock
    assert shop.store.stock["1"] == expected


def test_a_repetition_prints_the_current_stock(shop, restock):
    """The store's response to it has the stock after the first attempt."""
    restock(forward(shop), "--key", "k" * 16, code=0)
    shop.store.set_item("1", stock=77)
    assert ": 77 in stock" in restock(forward(shop), "--key", "k" * 16, code=0).out


def test_only_a_first_attempt_can_say_that_nothing_changed(restock, monkeypatch):
    """Before a repetition, an attempt may have been applied, so the user must keep its key."""
    monkeypatch.setattr(edit_item, "operator_of", lambda arguments: operator_of(arguments, 0))
    errors = restock(respond(502), code=1).err
    assert "nothing was changed" in errors and "--key" not in errors
    errors = restock(respond(502), "--key", "k" * 16, code=1).err
    assert "nothing was changed" not in errors and f"--key {'k' * 16}" in errors


def test_an_interrupt_gives_the_key_for_a_safe_repetition(shop, restock, monkeypatch):
    """Ctrl-C comes after the store has applied the restock."""
    change, expected = Client.change, shop.store.stock["1"] + 5

    def interrupted(*given, **named):
        change(*given, **named)
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(Client, "change", interrupted)
        [key] = re.findall(r"--key (\S+),", restock(forward(shop), code=130).err)
    restock(forward(shop), "--key", key, code=0)
    assert shop.store.stock["1"] == expected
