"""Token files, and the defaults of the shop edition."""

import argparse
import os
from itertools import combinations

import pytest
from flask import Flask

from emporium.admin import upgrade
from emporium.core.http.web import access, web
from emporium.core.net.connection_manager import credentials_from
from emporium.core.ops.config.settings import read
from emporium.core.ops.errors import SettingsError, TooMany
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder

NEW = "a-new-token-0123456789"
RANKS = ("operator", "manage", "sell", "read")


@pytest.fixture
def folder(tmp_path):
    """A data directory with all tokens."""
    made = StoreFolder(tmp_path)
    made.make_secrets()
    return made


def settings_of(folder, **more):
    """The settings of a frontend that is given only the operator's token file."""
    given = {"OPERATOR_TOKEN_FILE": folder.token_file, **more}
    return read({f"EMPORIUM_{name}": str(value) for name, value in given.items()}, "frontend")


@pytest.mark.parametrize("rank", RANKS[1:])
def test_tokens_beside_the_operators_are_optional(folder, rank):
    """An explicit file takes precedence."""
    path, field = folder.token_files[rank], f"{rank}_tokens"
    assert getattr(settings_of(folder), field) == (path.read_text().strip(),)
    explicit = settings_of(folder, **{f"{rank.upper()}_TOKEN_FILE": folder.secret_file})
    assert getattr(explicit, field) == (folder.secret_file.read_text().strip(),)
    path.unlink()
    assert getattr(settings_of(folder), field) == ()


@pytest.mark.skipif(os.geteuid() != 0, reason="changing a file's owner requires root")
def test_another_users_file_grants_nothing(folder):
    """The operator's token may be in a shared directory."""
    os.chown(folder.sell_token_file, 1, 1)
    assert settings_of(folder).sell_tokens == ()


@pytest.mark.parametrize(("higher", "lower"), [*combinations(RANKS, 2)])
def test_equal_tokens_are_rejected(folder, higher, lower):
    """Both the process and the launcher name the file."""
    folder.token_files[lower].write_text(folder.token_files[higher].read_text())
    with pytest.raises(SettingsError, match=f"{lower}-token"):
        settings_of(folder)
    with pytest.raises(LocalError, match=f"{lower}-token"):
        folder.make_secrets()


@pytest.mark.parametrize("rank", RANKS)
def test_both_tokens_of_a_file_grant_its_scope(folder, rank):
    """Their concatenation grants nothing, and neither token is printed with the limits."""
    path = folder.token_files[rank]
    old = path.read_text().strip()
    path.write_text(f"{NEW}\r\n\n{old}\n")
    folder.make_secrets()
    limits = web.start_limits(settings_of(folder))
    headers = [f"Bearer {each}" for each in (NEW, old, NEW + old, "")]
    roles = [access.caller_token(limits, {"HTTP_AUTHORIZATION": each}) for each in headers]
    assert roles == [rank, rank, "", ""]
    assert NEW not in repr(limits)
    assert old not in repr(limits)


@pytest.mark.parametrize("lines", ["{new}\n{operator}", "{new}\nshort", "{new}\n{new}2\n{new}3"])
def test_every_line_of_a_token_file_is_checked(folder, lines):
    """The old token must not belong to another rank either."""
    folder.sell_token_file.write_text(lines.format(new=NEW, operator=folder.token()))
    with pytest.raises(SettingsError, match="sell-token"):
        settings_of(folder)
    with pytest.raises(LocalError, match="sell-token"):
        folder.make_secrets()


def test_clients_send_the_old_token_until_it_is_removed(folder, monkeypatch):
    """Processes that have not restarted yet do not know the new token."""
    monkeypatch.setattr(upgrade, "Frontends", lambda _urls, token, _file: token)
    arguments = argparse.Namespace(url="", token_file=str(folder.token_file))
    old = folder.token()
    for text, sent in ((f"{NEW}\n{old}\n\n", old), (NEW, NEW)):
        folder.token_file.write_text(text)
        assert folder.token() == settings_of(folder).operator_token == sent
        assert upgrade.remote(arguments) == sent
    folder.token_file.write_text(f"{NEW}\n# a note in a client's own copy\n")
    assert upgrade.remote(arguments) == NEW


def test_an_existing_directory_gets_the_missing_tokens(folder):
    """The operator's token is kept."""
    operator = folder.token()
    for rank in RANKS[1:]:
        folder.token_files[rank].unlink()
    folder.make_secrets()
    assert folder.token() == operator
    assert {path.stat().st_mode & 0o777 for path in folder.token_files.values()} == {0o600}


@pytest.mark.parametrize(
    ("given", "private"),
    [
        ({"EDITION": "shop"}, True),
        ({"EDITION": "shop", "PRIVATE": ""}, True),
        ({"EDITION": "shop", "PRIVATE": "false"}, False),
        ({"EDITION": "shop", "FAULTS": "true"}, False),
        ({"EDITION": "bookstore"}, False),
    ],
)
def test_a_shop_is_private_by_default(folder, given, private):
    """Compose passes an omitted variable as empty."""
    assert settings_of(folder, **given).private is private


def test_a_shop_needs_a_peer_secret_on_loopback(folder):
    """Otherwise any local user is a peer. The course designs start without files."""
    assert settings_of(folder, EDITION="shop").secrets == (folder.secret_file.read_text().strip(),)
    folder.secret_file.unlink()
    with pytest.raises(SettingsError, match="EMPORIUM_SECRET_FILE"):
        credentials_from(settings_of(folder, EDITION="shop"))
    assert credentials_from(settings_of(folder, EDITION="toys"))


def test_a_frontend_of_another_edition_cannot_join_a_shop(folder):
    """It would accept anonymous orders and publish their keys."""
    shop, toys, bookstore = (
        set(credentials_from(settings_of(folder, EDITION=name)).secrets)
        for name in ("shop", "toys", "bookstore")
    )
    assert toys == bookstore
    assert not shop & bookstore


@pytest.mark.parametrize(("rank", "absent"), [("sell", "manage"), ("manage", "sell")])
def test_a_backend_is_rate_limited_only_by_key(folder, rank, absent):
    """All of its customers share its address."""
    folder.token_files[absent].unlink()
    token = folder.token_files[rank].read_text().strip()

    def order_twice(by):
        limits = web.start_limits(settings_of(folder, PURCHASE_RATE=1, PURCHASE_RATE_BY=by))
        headers = {"Authorization": f"Bearer {token}"}
        with Flask(__name__).test_request_context(headers=headers):
            web.allow_purchase(limits, "ann:1")
            web.allow_purchase(limits, "ann:2")

    order_twice("address")
    with pytest.raises(TooMany):
        order_twice("key")


def test_reading_the_limits_writes_no_audit_line(folder, capsys):
    """Only a process that starts reports its tokens."""
    web.start_limits(settings_of(folder))
    assert not capsys.readouterr().err
