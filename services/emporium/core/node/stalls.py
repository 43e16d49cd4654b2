"""Detects replica conditions that are normal briefly, but are faults if they persist."""

from collections.abc import Mapping
from typing import Final

from emporium.core.replication.state import ReplicaState

STALLED_TIMEOUTS: Final = 10
UNLINKED_TIMEOUTS: Final = 3


class Stalls:
    """Tracks how long each condition has held. Conditions are sampled only when the replica's
    status is read, so this class relies on the periodic reads of the gauge reporter (`_gauges`), at
    least once a second."""

    def __init__(self) -> None:
        self._since: dict[object, float] = {}

    def fields(self, replica: ReplicaState, status: Mapping[str, object]) -> dict[str, bool]:
        """Return the status fields for conditions that have lasted several failure timeouts.

        `stalled` means that a follower lacks entries or a leader, and makes no progress. `unlinked`
        is set on the catalog leader if no order leader has subscribed to its ledger, and on the
        order leader if the catalog has not yet accepted it as the order leader.
        """
        position = (replica.applied, replica.log.last_index, replica.state_received)
        conditions = {
            position: not status["leading"] and (status["lag_entries"] or not status["serving"]),
            "unlinked": status["leading"] and status.get("unlinked"),
        }
        now = replica.now
        self._since = {key: self._since.get(key, now) for key, holds in conditions.items() if holds}

        def lasts(condition: object, timeouts: int) -> bool:
            return now - self._since.get(condition, now) > timeouts * replica.timeout

        stalled = lasts(position, STALLED_TIMEOUTS)
        return {
            "stalled": stalled,
            "caught_up": bool(status["caught_up"]) and not stalled,
            "unlinked": lasts("unlinked", UNLINKED_TIMEOUTS),
        }
