"""The file of named tokens: lines of `NAME ROLE SHA256`, blank lines and `#` comments."""

import hashlib
import os
import re
from pathlib import Path
from typing import Final, NamedTuple

from emporium.core.ops.text_files import NOT_UNICODE, decoded, is_garbled

FILE_NAME: Final = "tokens"
ROLES: Final = ("read", "sell", "manage", "operator")
ARCHIVER: Final = "archiver"
ANONYMOUS: Final = "anonymous"
RELOAD_MS: Final = 250.0
MAX_BYTES: Final = 1024 * 1024  # the size limit of a Kubernetes Secret
_RESERVED: Final = (*ROLES, ARCHIVER, ANONYMOUS)
NAME_RULE: Final = (
    "a name has 1 to 64 characters from A-Z a-z 0-9 . _ @ -, starts with a letter or digit,"
    f" and is not one of {', '.join(_RESERVED)}"
)
_NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._@-]{0,63}")
_DIGEST: Final = re.compile(r"[0-9a-fA-F]{64}")


class Holder(NamedTuple):
    """The owner of a token. `digest` is the token's hash, and is empty for a token that is not from
    the file of named tokens."""

    name: str
    role: str
    digest: str = ""


def digest_of(token: str) -> str:
    """Hash a token. Tokens have 256 random bits, so they need neither a salt nor a slow hash."""
    return hashlib.sha256(token.encode()).hexdigest()


def is_name(text: str) -> bool:
    """Whether `text` follows `NAME_RULE`."""
    return bool(_NAME.fullmatch(text)) and text.lower() not in _RESERVED


def read_text(path: Path) -> str:
    """The file's text, which is empty if it does not exist. Raises OSError and ValueError."""
    try:
        size = path.stat().st_size
    except FileNotFoundError:
        return ""
    if size > MAX_BYTES or not path.is_file():
        raise ValueError(f"it must be a regular file of at most {MAX_BYTES} bytes")
    # By default, this file is in the operator token's directory. Other users may be able to create
    # it there, and so grant themselves access.
    if path.lstat().st_uid not in (0, os.geteuid(), path.parent.stat().st_uid):
        raise ValueError("it must belong to root, this user, or the owner of its directory")
    return text_of(path.read_bytes())


def text_of(data: bytes) -> str:
    """Decode the file. Text in another encoding makes only its own line invalid, so that it cannot
    delay a revocation."""
    return decoded(data, errors="replace")


def digests_in(text: str) -> set[str]:
    """Return all token hashes in the file's text, including invalid lines but not comments."""
    return set(_DIGEST.findall(re.sub(r"#.*", "", text).lower()))


def parse(text: str) -> tuple[dict[str, Holder], str]:
    """Return the valid lines' holders by digest, and an error message for the first invalid line.
    The message never quotes the line, because the message is public and the line may contain a
    token."""
    holders: dict[str, Holder] = {}
    names: set[str] = set()
    first_problem = ""
    for number, line in enumerate(text.splitlines(), 1):
        match line.partition("#")[0].split():
            case []:
                continue
            case words if any(map(is_garbled, words)):
                problem = NOT_UNICODE
            case [name, _, _] if not is_name(name):
                problem = NAME_RULE
            case [_, role, _] if role not in ROLES:
                problem = f"the role must be one of {', '.join(ROLES)}"
            case [_, _, digest] if not _DIGEST.fullmatch(digest):
                problem = "the hash must be a SHA-256 digest of 64 hexadecimal digits"
            case [name, _, digest] if name.lower() in names or digest.lower() in holders:
                problem = "an earlier line has the same name or hash"
            case [name, role, digest]:
                holders[digest.lower()] = Holder(name, role, digest.lower())
                names.add(name.lower())
                continue
            case _:
                problem = "expected NAME ROLE SHA256"
        first_problem = first_problem or f"line {number}: {problem}"
    return holders, first_problem
