"""Records changes of the shared tokens in the audit log.

A shared token is the token of a whole access role, such as sell or operator. A process reads these
tokens only at startup, so it compares them with fingerprints saved by its previous start.
"""

import hashlib
from collections.abc import Mapping, Sequence
from contextlib import suppress

from emporium.core.ops.telemetry.audit_log import AuditLog


def record(log: AuditLog, tokens: Mapping[str, Sequence[str]]) -> None:
    """Add an audit log line for each role whose tokens have changed since the previous start. If no
    fingerprints were saved, add a line for every role."""
    path, before = log.path and log.path.with_suffix(".fingerprints"), []
    with suppress(OSError):
        before = path.read_text("ascii", "replace").split() if path else []
    now = {role: ",".join(map(_fingerprint, each)) or "-" for role, each in tokens.items()}
    lines = [
        {"holder": role, "rank": role, "fingerprints": text}
        for role, text in now.items()
        if f"{role}={text}" not in before
    ]
    if lines and log.write("changed" if before else "loaded", lines) and path:
        with suppress(OSError):  # if saving fails, the next start only logs the same lines again
            path.write_text("".join(f"{role}={text}\n" for role, text in now.items()), "ascii")


def _fingerprint(token: str) -> str:
    """A hash of the token for the audit log. It is deliberately short and slow to compute, so that
    it is of little use for guessing a weak token that a person has chosen."""
    return hashlib.pbkdf2_hmac("sha256", token.encode(), b"emporium-audit", 10_000, 3).hex()
