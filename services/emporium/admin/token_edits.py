"""Adds and removes named tokens in the text of a tokens file.

The `store` arguments serve only to name the file or Secret in error messages.
"""

from emporium.core.ops.config import named_tokens
from emporium.core.ops.config.named_tokens import MAX_BYTES, Holder, digests_in
from emporium.local.errors import LocalError


def holders_in(store: object, text: str) -> dict[str, Holder]:
    """Parse a tokens file, and return its token holders by lowercase name. Raises LocalError for an
    invalid line."""
    holders, problem = named_tokens.parse(text)
    if problem:
        raise LocalError(f"{store}, {problem}", "correct or delete that line")
    return {each.name.lower(): each for each in holders.values()}


def with_token(store: object, text: str, name: str, role: str, token: str) -> list[str]:
    """Return the lines of `text`, with a line for the new token appended. Raises LocalError."""
    if same := holders_in(store, text).get(name.lower()):
        raise LocalError(f"{same.name} already has a token", "revoke it, or use another name")
    lines = [*text.splitlines(), f"{name} {role} {named_tokens.digest_of(token)}"]
    if len("\n".join(lines).encode()) >= MAX_BYTES:
        raise LocalError(f"{store} is full, at {MAX_BYTES} bytes", "revoke unused tokens")
    return lines


def without_token(text: str, name: str) -> list[str] | None:
    """The lines of `text` that remain after a revocation, or None if the name is unknown."""
    lines = text.splitlines()
    own = [line for line in lines if line.partition("#")[0].lower().split()[:1] == [name.lower()]]
    if not own:
        return None
    # Also remove lines with the same token under another name. Otherwise the revoked token would
    # become valid under that name.
    digests = digests_in("\n".join(own))
    return [line for line in lines if line not in own and not digests & digests_in(line)]
