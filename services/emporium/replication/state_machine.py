"""What a group replicates: a deterministic state machine."""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence
from dataclasses import dataclass
from typing import Protocol, runtime_checkable

from emporium.replication.rows import Rows

Section = tuple[str, str]
"""The name and the text of a part of a head. In one group the same name stands for the same text,
so that a large table isn't written with each head."""


@dataclass(slots=True, unsafe_hash=True)  # a frozen one takes four times as long to create
class Outcome:
    """What `apply` decided: a fact (any record), the cache keys to invalidate, and the facts for
    the activity log. A rejection is an outcome, never an exception."""

    fact: object
    keys: tuple[str, ...] = ()
    activity: tuple[object, ...] = ()


class StateMachine(Protocol):
    """Deterministic: the same commands in the same order give the same state and outcomes."""

    stamp: int  # newest stamped time, in ms since 1970; 0 where the machine has none
    rows: Rows  # the part of the state that grows for ever

    def apply(self, index: int, command: str) -> Outcome:
        """Apply one committed command (JSON text). Raises Unsupported for a command that this
        release does not understand (PROTOCOL 1.10)."""

    def start(self, data: str) -> tuple[object, ...]:
        """Load the data set that the bootstrap entry carries (JSON text). Return the facts for the
        activity log."""

    def head(self) -> str:
        """The whole state but for its rows, as text. Its size is bounded."""

    def sections(self, stored: Container[str]) -> tuple[str, Sequence[Section]]:
        """The same text in parts: the beginning, which is always new, and the sections that follow.
        Those whose names are in `stored` are without their texts."""

    def resume(self, head: str) -> None:
        """Replace the whole state by one that had this `head`. Its rows are in the table."""


@runtime_checkable
class Leveled(Protocol):
    """A state machine that applies `SetLevel`."""

    level: int


@runtime_checkable
class Sectioned(Protocol):
    """A state machine with large tables, which are stored over several steps before a snapshot."""

    def changed_sections(self, stored: Container[str]) -> Iterator[Section]:
        """Lazily yield the sections that are expensive to write, except those named in `stored`."""
