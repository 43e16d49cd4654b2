"""The result of one consistency check."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Finding:
    """The result of one check: its name, whether it passed, and the numbers or the first
    failures."""

    name: str
    passed: bool
    detail: str
