"""Reads token files for clients. During a rotation, a file has the new token above the old token.

Clients send the old token for as long as it is in the file: processes read the file at startup, so
only the old token is valid both before and after a restart. The old token is removed once all
processes have restarted.
"""

import hashlib
from pathlib import Path
from typing import Final

from emporium.core.ops.config.setting_kinds import SECRET_LENGTH, is_long_word, uncommented_lines

MAX_TOKENS: Final = 2


def read_tokens(path: str | Path) -> list[str]:
    """The tokens in a store's file, newest first. Raises OSError and UnicodeError."""
    return _tokens_in(uncommented_lines(path))


def token_to_send(path: str | Path, content: bytes = b"") -> str:
    """Read the token that a client should send, which during a rotation is the old token. If
    `content` is given, it is parsed instead of the file. The result is empty for an empty file. A
    user may have added notes to a copy of the file, so if any lines look like generated tokens, the
    other lines are ignored. Raises OSError and UnicodeError."""
    lines = uncommented_lines(path, content)
    generated = [line for line in lines if is_long_word(line) and line[0] != "#"]
    return "".join(_tokens_in(generated or lines)[-1:])


def rejection_hint(path: str) -> str:
    """Return advice for a user whose request got status 401. `path` is the token file, or empty if
    no token was sent."""
    if path:
        return f"the token in {path} was rejected; pass another with --token-file FILE"
    return "pass the token with --token-file FILE"


def _tokens_in(lines: list[str]) -> list[str]:
    rotating = len(lines) == MAX_TOKENS and len(lines[1]) >= SECRET_LENGTH
    return lines if rotating else lines[:1]


def archive_token(operator_token: str) -> str:
    """The token that can only read the ledger for an archive. It is a hash of the operator token,
    so it needs no setup, is rotated with the operator token, and does not reveal that token."""
    return hashlib.sha256(f"emporium-archive:{operator_token}".encode()).hexdigest()
