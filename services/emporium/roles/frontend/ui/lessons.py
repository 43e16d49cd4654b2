"""The web UI's guided failure scenarios, with a caption that explains each step.

Frontends list the scenarios, and the supervisor runs them against the
live store (`lab/lessons/player.py`). Their numbers and names match `emporium scenarios`, which
checks the same faults more strictly.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from emporium.core.contracts.roles import MIN_REPLICAS

BUY, LEADER, HEALTHY, VERDICT = "buy", "leader", "healthy", "verdict"
KILL, START, PAUSE, RESUME, CUT, HEAL = "kill", "start", "pause", "resume", "cut", "heal"
LED: Final = "-leader"
"""The suffix of a target such as `order-leader`, which means the replica that led the group when
the scenario first used that target."""


@dataclass(frozen=True, slots=True)
class Step:
    """A step of a scenario: an action, its caption for the viewer, and its targets."""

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

    def unmet(self, replicas: Mapping[str, int]) -> str:
        """Why a store with these numbers of replicas by role cannot pass, or an empty string."""
        electing = [role for step in self.steps if step.verb == LEADER for role in step.targets]
        lacking = " and ".join(role for role in electing if replicas[role] < MIN_REPLICAS)
        return lacking and f"requires {MIN_REPLICAS} {lacking} replicas"


_SELL = Step(
    BUY,
    "Four clients buy and read continuously, and restock items that run low. Each purchase has an"
    " idempotency key, so retries are safe.",
)
_END = Step(
    VERDICT,
    "The load stops and the store is audited. Every acknowledged purchase must have "
    "exactly one order.",
)


def _back(*targets: str) -> tuple[Step, ...]:
    return (
        Step(
            START,
            "Each killed replica restarts, reads its journal and fetches the log entries it "
            "missed.",
            targets,
        ),
        Step(
            HEALTHY,
            "All replicas have caught up and can vote. The store can tolerate another failure.",
            targets,
        ),
        _END,
    )


LESSONS: Final = (
    Lesson(
        *(9, "order-primary", "A majority replaces a crashed leader."),
        (
            _SELL,
            Step(
                KILL,
                "The order leader is killed. Its port refuses connections, so the followers "
                "detect the crash without waiting for a timeout.",
                ("order-leader",),
            ),
            Step(
                LEADER,
                "A majority elects a new leader. Its higher epoch prevents the old leader from "
                "committing entries.",
                ("order",),
            ),
            *_back("order-leader"),
        ),
    ),
    Lesson(
        *(11, "all-at-once", "Committed data survives a crash of all replicas."),
        (
            _SELL,
            Step(
                KILL,
                "All replicas are killed at once. Purchases are unavailable, and clients retry "
                "with the same idempotency keys.",
                ("catalog", "order"),
            ),
            *_back("catalog", "order"),
        ),
    ),
    Lesson(
        *(12, "pause", "Epochs fence off a stale leader."),
        (
            _SELL,
            Step(
                PAUSE,
                "The catalog leader is paused. It keeps its state and connections but stops "
                "sending heartbeats.",
                ("catalog-leader",),
            ),
            Step(
                LEADER,
                "The followers cannot tell a paused leader from a slow one. They wait for the "
                "failure timeout, then elect a new leader.",
                ("catalog",),
            ),
            Step(
                RESUME,
                "The old leader resumes, unaware of the election. The other replicas reject its "
                "messages because its epoch is stale.",
                ("catalog-leader",),
            ),
            Step(HEALTHY, "The old leader learns of the higher epoch and becomes a follower."),
            _END,
        ),
    ),
    Lesson(
        *(15, "one-way-cut", "A partitioned leader steps down."),
        (
            _SELL,
            Step(
                CUT,
                "The catalog leader is partitioned from all other processes. It keeps running but"
                " cannot reach a majority.",
                ("catalog-leader",),
            ),
            Step(
                LEADER,
                "The majority elects a new leader. The old leader steps down, because writes and "
                "linearizable reads require a majority.",
                ("catalog",),
            ),
            Step(
                HEAL, "The partition heals. The isolated replica fetches the log entries it missed."
            ),
            Step(
                HEALTHY,
                "All replicas have the same log. Uncommitted entries that only the old leader "
                "held are discarded.",
            ),
            _END,
        ),
    ),
    Lesson(
        *(16, "both-primaries", "The two groups fail over independently."),
        (
            _SELL,
            Step(
                KILL,
                "Both leaders are killed at once. A purchase needs both groups: the catalog "
                "deducts stock and the order service records the order.",
                ("catalog-leader", "order-leader"),
            ),
            Step(
                LEADER,
                "Each group elects a new leader. In-flight purchases are retried with the same "
                "idempotency keys.",
                ("catalog", "order"),
            ),
            *_back("catalog-leader", "order-leader"),
        ),
    ),
)
