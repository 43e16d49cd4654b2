"""Scenarios that are played against a running store, step by step, with what each step teaches.

They are data: the frontends show the list, the supervisor plays them (`lab/lessons/player.py`).
The numbers and names are those of `emporium scenarios`, which checks the same faults more strictly.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

BUY, LEADER, HEALTHY, VERDICT = "buy", "leader", "healthy", "verdict"
KILL, START, PAUSE, RESUME, CUT, HEAL = "kill", "start", "pause", "resume", "cut", "heal"
LED: Final = "-leader"
"""After a role: the replica that led it when the lesson first named it."""


@dataclass(frozen=True, slots=True)
class Step:
    """One step: what is done, to whom, and two sentences for people."""

    verb: str
    caption: str
    targets: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Lesson:
    """A scenario with captions."""

    number: int
    name: str
    teaches: str
    steps: tuple[Step, ...]


_SELL = Step(
    BUY,
    "Four clients buy and read all the time. Each purchase has a key, so a retry can't buy twice.",
)
_END = Step(
    VERDICT,
    "The load ends, and the books are checked. Every acknowledged purchase must be an order, once.",
)


def _back(*targets: str) -> tuple[Step, ...]:
    return (
        Step(
            START,
            "The dead replicas start again. Each reads its journal and fetches what it has missed.",
            targets,
        ),
        Step(HEALTHY, "They are caught up and vote again. The store can lose others now.", targets),
        _END,
    )


LESSONS: Final = (
    Lesson(
        *(9, "order-primary", "A leader dies; a majority elects another one."),
        (
            _SELL,
            Step(
                KILL,
                "The replica that leads the orders is killed. Its connections break, which proves "
                "that it is dead.",
                ("order-leader",),
            ),
            Step(
                LEADER,
                "Another replica gets the votes of a majority. Its epoch is higher, so the old "
                "leader could commit nothing any more.",
                ("order",),
            ),
            *_back("order-leader"),
        ),
    ),
    Lesson(
        *(11, "all-at-once", "What is on a majority's disks outlives them all."),
        (
            _SELL,
            Step(
                KILL,
                "All replicas are killed at once. Nobody can buy, and clients repeat their "
                "requests under the same keys.",
                ("catalog", "order"),
            ),
            *_back("catalog", "order"),
        ),
    ),
    Lesson(
        *(12, "pause", "A leader that sleeps and wakes up can't do harm."),
        (
            _SELL,
            Step(
                PAUSE,
                "The leader of the catalog is frozen. It isn't dead: it will go on as if nothing "
                "had happened.",
                ("catalog-leader",),
            ),
            Step(
                LEADER,
                "After a second of silence the others elect a new leader. Silence proves nothing, "
                "so they had to wait.",
                ("catalog",),
            ),
            Step(
                RESUME,
                "The old leader wakes up and still believes that it leads. The others refuse it, "
                "because they know a higher epoch.",
                ("catalog-leader",),
            ),
            Step(HEALTHY, "It follows the new leader. Its own view was corrected by one answer."),
            _END,
        ),
    ),
    Lesson(
        *(15, "one-way-cut", "A minority that is cut off stops by itself."),
        (
            _SELL,
            Step(
                CUT,
                "The leader of the catalog is cut off from everybody. It still runs, and hears no "
                "majority any more.",
                ("catalog-leader",),
            ),
            Step(
                LEADER,
                "The majority elects a new leader. The old one has stepped down: without a "
                "majority it may neither sell nor answer reads.",
                ("catalog",),
            ),
            Step(
                HEAL, "The link works again. The replica that was alone fetches what it has missed."
            ),
            Step(
                HEALTHY,
                "All replicas have the same log again. No entry of the minority has survived.",
            ),
            _END,
        ),
    ),
    Lesson(
        *(16, "both-primaries", "Two groups recover independently of each other."),
        (
            _SELL,
            Step(
                KILL,
                "The leaders of both groups are killed at once. A purchase needs both: one decides"
                " the stock, the other keeps the order.",
                ("catalog-leader", "order-leader"),
            ),
            Step(
                LEADER,
                "Each group elects a new leader. A purchase under way is repeated under its key.",
                ("catalog", "order"),
            ),
            *_back("catalog-leader", "order-leader"),
        ),
    ),
)
