"""The items and the processes of a fake store."""

from __future__ import annotations

from dataclasses import dataclass, field


@dataclass
class Item:
    """An item with its stock."""

    item: str
    cost: str
    topic: str
    title: str
    initial: int
    bought: int = 0
    sold_back: int = 0

    @property
    def stock(self) -> int:
        """The remaining copies."""
        return self.initial - self.bought + self.sold_back


@dataclass
class Process:
    """One fake process."""

    name: str
    role: str
    replica: int
    pid: int
    incarnation: str = ""
    paused: bool = False
    epoch: int = 1
    event_counts: dict[str, int] = field(default_factory=dict)
    log: list[str] = field(default_factory=list)
    address: str = "127.0.0.1:9"
    missed: list[str] = field(default_factory=list)  # lines of updates while it was away
