"""The result of one consistency check."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Finding:
    """The result of one check. `detail` summarizes what was checked, or lists the first
    failures."""

    name: str
    passed: bool
    detail: str
