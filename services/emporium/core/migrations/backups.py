"""Reads backups of versions 1 and 2: one JSON document, with each group's state as a string."""

import json
from pathlib import Path
from typing import Any

from emporium.core.ledger.json_text import dump
from emporium.core.ledger.sales import keys_of_rows
from emporium.core.migrations import states
from emporium.core.ops.errors import Corrupt, JournalError
from emporium.core.ops.files import RESTORE
from emporium.core.ops.paths import exists
from emporium.core.storage.backup import Backup, digest_of_body, read_lines

VERSION = 2
VERSIONS = (1, VERSION)


def is_document(first_line: str) -> bool:
    """Whether a file is one indented JSON document, unlike the line-based later versions."""
    return first_line.strip() == "{"


def read_parts(path: Path) -> dict[str, tuple[Backup, list[str]]]:
    """Read a backup file, and return its header and ledger rows for each role. Raises OSError,
    Corrupt and `states.MALFORMED`."""
    document = json.loads(path.read_text("utf-8-sig"))
    return {role: _read_part(role, document.pop(role)) for role in ("order", "catalog")}


def read_placed(directory: Path, role: str) -> tuple[Backup, list[str]] | None:
    """Read the old-format backup that a restore left in a replica's directory, if any. Raises
    OSError and JournalError, but never Corrupt: the caller would take that to mean that the journal
    is corrupt, and quarantine it."""
    path = directory / RESTORE
    try:
        if not exists(path) or not is_document(next(read_lines(path), "")):
            return None
        return _read_part(role, json.loads(path.read_text("utf-8")))
    except (Corrupt, *states.MALFORMED) as error:
        raise JournalError(f"cannot read {path}: {error}; run the restore again") from None


def _read_part(role: str, part: dict[str, Any]) -> tuple[Backup, list[str]]:
    body = dict(part["body"])
    if part["version"] not in VERSIONS:
        raise Corrupt(f"the {role} section has version {part['version']}, expected 1 or 2")
    if part["checksum"] != digest_of_body(body):
        raise Corrupt("checksum mismatch in the backup")
    if body["role"] != role:
        raise ValueError(f"the backup is for role {body['role']}, expected {role}")
    state = states.convert(role, body.pop("state"))
    rows = list(state.rows(new_group=True))
    if len(keys_of_rows("", rows)) != body["ledger_length"]:
        raise Corrupt(f"the backup has {len(rows)} of {body['ledger_length']} sales")
    body |= {"voters": tuple(body["voters"]), "head": dump(state.head)}
    return Backup(**body), rows
