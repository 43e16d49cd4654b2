"""Audits changes of the shared tokens, which a process reads only at startup."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping, Sequence
from contextlib import suppress

from emporium.ops.telemetry._audit_log import AuditLog


def record(log: AuditLog, tokens: Mapping[str, Sequence[str]]) -> None:
    """Add a line for each role whose tokens differ from those of the previous start, or for every
    role if those are unknown."""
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
        with suppress(OSError):  # the next start repeats the lines
            path.write_text("".join(f"{role}={text}\n" for role, text in now.items()), "ascii")


def _fingerprint(token: str) -> str:
    """A hash that is short and slow to compute, because a person may have chosen a guessable
    token."""
    return hashlib.pbkdf2_hmac("sha256", token.encode(), b"emporium-audit", 10_000, 3).hex()
