"""The processes and settings of a course design, for a temporary store that runs it."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass

from emporium.contracts.edition import Edition
from emporium.core.contracts.roles import GROUPS
from emporium.editions import designs, find_edition
from emporium.editions.design_names import number_of
from emporium.local.layout import PAIR


@dataclass(frozen=True, slots=True)
class DesignLayout:
    """A design as `emporium up --like` starts it, without its ports."""

    edition: Edition
    counts: dict[str, int]  # processes by role, without the cache
    cache_mode: str
    modes: dict[str, str]  # election modes by role
    settings: tuple[tuple[str, str], ...]  # named without the EMPORIUM_ prefix

    @classmethod
    def of(cls, design: str) -> DesignLayout:
        """The layout of a design, by its name or number."""
        edition = find_edition(designs()[number_of(design)], design)
        defaults = edition.defaults
        counts = Counter(process.role for process in edition.processes)
        voters = {role: counts[role] + (counts[role] == PAIR) for role in GROUPS}
        settings = {"DIALECT": defaults.dialect, "CACHE_ITEMS": defaults.cache_items}
        return cls(
            edition,
            {"frontend": counts["frontend"], **voters},
            defaults.cache_mode or ("server" if counts["cache"] else "off"),
            {"order": defaults.order_mode},
            tuple((name, str(value)) for name, value in settings.items() if value),
        )
