"""Reads the backups of version 2, which had the whole state of each group as one text. A store with
journals of format 2 comes to this version by such a backup."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from emporium.catalog.state_machine import CatalogState
from emporium.ops.errors import Corrupt
from emporium.order.state_machine import OrderState
from emporium.storage.backup import Backup, digest_of_body

VERSION = 2


def read_parts(path: Path) -> dict[str, tuple[Backup, list[str]]]:
    """The backup of each group and the texts of its rows. Raises OSError, Corrupt, and the errors
    of a part with another form: KeyError, TypeError, ValueError."""
    document = json.loads(path.read_text("utf-8"))
    return {role: _read_part(role, document[role]) for role in ("order", "catalog")}


def _read_part(role: str, part: dict[str, Any]) -> tuple[Backup, list[str]]:
    body = dict(part["body"])
    if part["version"] != VERSION or part["checksum"] != digest_of_body(body):
        raise Corrupt("checksum mismatch in the backup")
    if body["role"] != role:
        raise ValueError("a backup section has the wrong role")
    machine = CatalogState() if role == "catalog" else OrderState()
    machine.start(json.dumps({"restored": body.pop("state")}))
    backup = Backup(**{**body, "voters": tuple(body["voters"]), "head": machine.head()})
    return backup, machine.rows.after(0, machine.rows.length, machine.rows.length)
