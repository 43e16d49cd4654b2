"""The tokens file and the audit files, when they are broken or used from two places."""

import json
import os
import re
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from emporium.admin.token_stores import TokenFile
from emporium.cli.main import main
from emporium.core.http.web import audit_fields, shared_tokens
from emporium.core.http.web.application import make_app
from emporium.core.http.web.limits import Limits
from emporium.core.http.web.named_tokens import NamedTokens
from emporium.core.http.web.validation import field_names
from emporium.core.ops import watched_files
from emporium.core.ops.telemetry.audit_log import BULK_RECORDS, LINE, MAX_SUMS, AuditLog
from emporium.roles.frontend.api.bodies import fields

ANN, BOB = f"ann manage {'a' * 64}\n", f"bob read {'b' * 64}\n"


@pytest.fixture
def path(tmp_path):
    """A tokens file with one token."""
    (tmp_path / "tokens").write_text(ANN)
    return tmp_path / "tokens"


def token(path, *words):
    """The exit status of a command."""
    return main(["token", *words, "--file", str(path)])


def names(tokens):
    """The holders after a reload."""
    tokens.reload()
    return {each.name for each in tokens.holders.values()}


@pytest.mark.parametrize(
    "bad",
    [
        "pasted",
        "cy read pasted",
        f"cy pasted {'c' * 64}",
        f"sell sell {'c' * 64}",
        BOB.replace("bob", "cy"),
        f"Bob read {'c' * 64}",
    ],
)
def test_a_broken_file_applies_its_valid_lines(path, bad):
    """A removed token is revoked, as in a process that starts meanwhile."""
    tokens = NamedTokens(str(path))
    path.write_text(BOB + bad)
    assert names(tokens) == {"bob"}
    problem = watched_files.problems()["tokens"]
    assert "line 2" in problem
    assert "pasted" not in problem
    assert token(path, "list") == 1
    restarted = NamedTokens(str(path))
    assert (names(restarted), watched_files.problems()["tokens"]) == ({"bob"}, problem)
    status = token(path, "revoke", "bob")
    assert names(restarted) == set()
    assert status == bool(watched_files.problems()["tokens"])
    path.unlink()
    assert names(tokens) == names(restarted) == set()
    assert not watched_files.problems()["tokens"]


@pytest.mark.parametrize(
    ("line", "roles"),
    [
        (ANN.replace("manage", "mange").upper(), ["manage"]),
        (ANN.replace("manage", "read"), ["read"]),
        (f"# {ANN}", []),
    ],
)
def test_a_token_stays_while_a_line_has_its_hash(path, line, roles):
    """A typo locks nobody out of a running process. A comment does not count."""
    tokens = NamedTokens(str(path))
    path.write_text(f"{line}pasted")
    for _ in range(2):
        tokens.reload()
        assert [each.role for each in tokens.holders.values()] == roles


@pytest.mark.parametrize("other", ["# für".encode("cp1252"), "carol".encode("utf-16")])
def test_a_line_in_another_encoding_delays_no_revocation(path, other):
    """Windows PowerShell appends UTF-16."""
    tokens = NamedTokens(str(path))
    path.write_bytes(f"{BOB}\n".encode() + other)
    assert names(tokens) == {"bob"}


def test_an_unreadable_file_revives_no_token(path):
    """The tokens of the last readable file stay, although it was invalid."""
    tokens = NamedTokens(str(path))
    path.write_text(f"{BOB}pasted", "utf-16")
    assert names(tokens) == {"bob"}
    path.unlink()
    path.mkdir()
    assert names(tokens) == {"bob"}
    path.rmdir()
    assert names(tokens) == set()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a file away")
def test_another_users_file_grants_nothing(path):
    """The directory may be writable by all."""
    os.chown(path, 12345, -1)
    tokens = NamedTokens(str(path))
    assert not names(tokens)
    assert token(path, "revoke", "ann") == 1
    path.unlink()
    assert token(path, "list") == 1
    tokens.reload()


@pytest.mark.parametrize("name", ["Ann", "operator", "a b", "a\nb", "#", "", "x" * 65])
def test_a_bad_name_changes_nothing(path, name, capsys):
    """No token is printed either."""
    assert token(path, "add", name, "--role", "read") != 0
    assert (path.read_text(), capsys.readouterr().out) == (ANN, "")


def test_changes_keep_comments_and_the_mode(path, capsys):
    """As in a file that was edited on Windows."""
    path.write_text(f"\ufeff# staff\r\n{ANN}{BOB.strip()}  # reports", "utf-8")
    path.chmod(0o640)
    assert token(path, "add", "cy", "--role", "sell") == token(path, "revoke", "ann") == 0
    assert token(path, "revoke", "ann") == token(path, "revoke", "manage") == 1
    capsys.readouterr()
    token(path, "list", "--json")
    assert [each["name"] for each in json.loads(capsys.readouterr().out)] == ["bob", "cy"]
    assert (path.read_text().count("#"), path.stat().st_mode & 0o777) == (2, 0o640)


def test_concurrent_changes_are_all_kept(path):
    """A lost change could revive a token."""

    def append(number):
        TokenFile(path).change(lambda text: [*text.splitlines(), f"# {number}"])

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(append, range(24)))
    assert path.read_text().count("#") == 24


def test_every_field_of_a_staff_write_is_shown():
    """A new field must be declared as shown, or listed here as secret."""
    bodies = (
        fields.NewItem,
        fields.ItemChange,
        fields.Cart,
        fields.Cancellation,
        fields.FaultRequest,
    )
    hidden = {name for body in bodies for name in field_names(body)} - audit_fields.SHOWN
    assert hidden == {"customer", "reference", "replaces_request_id"}


def test_a_torn_line_does_not_swallow_the_next(tmp_path):
    """As after a full disk."""
    file = tmp_path / "audit" / "frontend-0.log"
    file.parent.mkdir()
    file.write_text("time=20")
    AuditLog("frontend", 0, str(tmp_path)).write("finished", [{"name": "ann"}])
    assert LINE.match(file.read_text().splitlines()[1])


def test_a_write_that_cannot_be_logged_is_refused(path, capsys, monkeypatch):
    """`path` is no directory, so the lines fall back to standard error, until that fails too."""
    app, writes = make_app("x", Limits(manage_token="t", audit=AuditLog("x", 0, str(path)))), []
    app.post("/w")(lambda: writes.append(1) or "")
    client, headers = app.test_client(), {"Authorization": "Bearer t"}
    assert client.post("/w", headers=headers).status_code == 200
    assert "outcome=ok" in capsys.readouterr().err
    with path.open() as unwritable, monkeypatch.context() as patch:
        patch.setattr(sys, "stderr", unwritable)
        assert (client.post("/w", headers=headers).status_code, writes) == (503, [1])


def values(log, field):
    """A field of every line that has it."""
    return re.findall(rf" {field}=(\S+)", log.path.read_text())


def test_many_addresses_neither_fill_the_log_nor_hide_a_name(tmp_path):
    """Every request is counted, and a quiet period frees the table."""
    log = AuditLog("x", 0, str(tmp_path))
    for address in range(500):
        log.count("denied", {"name": "anonymous", "address": address})
    log.count("denied", {"name": "ann", "address": 1})
    assert values(log, "name") == ["anonymous"] * (MAX_SUMS + 1) + ["ann"]
    log.flush()
    assert sum(map(int, values(log, "requests"))) == 501
    log.count("denied", {"name": "anonymous", "address": "new"})
    assert values(log, "address")[-1] == "new"


def test_small_reads_that_add_up_to_a_bulk_read_are_written_at_once(tmp_path):
    """A crash must not hide them."""
    log = AuditLog("x", 0, str(tmp_path))
    for _ in range(BULK_RECORDS + 5):
        log.count("exported", {"name": "web"}, 1)
    assert values(log, "records") == ["1", str(BULK_RECORDS)]


def test_only_a_changed_shared_token_has_another_line(tmp_path):
    """A restart alone adds none."""
    log = AuditLog("x", 0, str(tmp_path))
    for sell in (["old-secret"], ["old-secret"], ["new-secret", "old-secret"], []):
        shared_tokens.record(log, {"read": ["same-secret"], "sell": sell})
    assert values(log, "message=changed holder") == ["sell", "sell"]
    assert not any("secret" in each.read_text() for each in log.path.parent.iterdir())


def test_an_archivers_lines_do_not_grow_with_sales(tmp_path):
    """The sum still shows how much it has read."""
    log = AuditLog("x", 0, str(tmp_path))
    for _ in range(4):
        log.count("exported", {"name": "archiver"}, BULK_RECORDS)
    log.flush()
    assert values(log, "records") == [str(BULK_RECORDS), str(3 * BULK_RECORDS)]
