"""Servers and commands read the same token from a file, however an editor has saved it."""

import pytest

from emporium.core.ops.config.setting_kinds import secret_lines
from emporium.core.ops.config.token_files import token_to_send
from emporium.local.folder import StoreFolder

NEW, OLD = "new-token-0123456789", "old-token-0123456789"
NOTE = "Added alice (manage). This token is shown only once."
accepted = secret_lines(2).parse


@pytest.fixture
def path(tmp_path):
    """The operator token file of a data directory."""
    return StoreFolder(tmp_path).token_file


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1252"])
@pytest.mark.parametrize("above", ["", f"{'#' * 20}\r\n# für die Kasse am Eingang\r\n#1\r\n"])
@pytest.mark.parametrize("tokens", [(OLD,), (NEW, OLD)])
def test_encodings_and_comments_do_not_change_the_tokens(path, encoding, above, tokens):
    """A comment is never accepted as a token."""
    path.write_text(above + " \r\n\r\n".join(tokens), encoding)
    assert (accepted(path), token_to_send(path)) == (tokens, OLD)


@pytest.mark.parametrize(
    "lines",
    [(OLD, NOTE), (NOTE, OLD), ("alice", OLD), (NEW, OLD, NOTE), (OLD, f"#{NEW}"), (OLD, NEW, NEW)],
)
def test_a_client_does_not_send_a_note(path, lines):
    """As after `token add >FILE 2>&1`."""
    path.write_text("\n".join(lines))
    assert token_to_send(path) == OLD


@pytest.mark.parametrize("token", [f"#{OLD}", "a passphrase # with spaces"])
def test_a_token_that_resembles_a_note_works_and_can_be_rotated(path, token):
    """Earlier releases accepted it."""
    path.write_text(token)
    assert (accepted(path), token_to_send(path)) == ((token,), token)
    path.write_text(f"{NEW}\n{token}")
    assert (accepted(path), StoreFolder(path.parent).token()) == ((NEW, token), token)


@pytest.mark.parametrize(
    "content",
    [
        b"\x80" * 20,
        OLD.encode() + f"\n{NEW}".encode("utf-16"),
        OLD.encode("utf-16-le"),
        OLD.encode("utf-32"),
    ],
)
def test_an_undecodable_token_is_rejected(path, content):
    """Replacement characters would make it guessable."""
    path.write_bytes(content)
    for read in (accepted, token_to_send):
        with pytest.raises(UnicodeError):
            read(path)
