"""The causes of a change of leader, for logs and `emporium status`. Safety never depends on
them."""

from typing import Final

from emporium.core.replication.wire import Int64, Record

SHUTDOWN: Final = "shutdown"
FAILBACK: Final = "failback"
REQUESTED: Final = "requested"
IMPAIRED: Final = "impaired"
REMOVED: Final = "removed"
TRANSFER: Final = "transfer"
REFUSED: Final = "refused_connections"
SILENCE: Final = "silence"
STEPPED_DOWN: Final = "stepped_down"
START: Final = "start"

CAUSES: Final = {
    SHUTDOWN: "{} was shut down, and handed over",
    FAILBACK: "{} handed back to a preferred replica",
    REQUESTED: "{} handed over at an operator's request",
    IMPAIRED: "{} had a slow disk or a bad link, and handed over",
    REMOVED: "{} was removed from the voters, and handed over",
    TRANSFER: "{} handed over without giving a reason",
    REFUSED: "{} refused connections, so its process had ended",
    SILENCE: "{} was silent for the failure timeout",
    STEPPED_DOWN: "{} gave up leading, or had restarted",
    START: "it had seen no leader since it started",
}
"""The explanation of each cause, with a place for the former leader's name."""


class TransferCause(Record, frozen=True):
    """Tells the peers why the leader of `epoch` hands over, because its own log may be deleted with
    its pod."""

    epoch: Int64
    cause: str


class LeaderChange(Record, frozen=True):
    """How the leader of `epoch` took over from replica `previous`, which is -1 if it knew no
    leader. `at` is in ms since 1970. A leader reports it to the frontends."""

    epoch: Int64
    previous: Int64
    cause: str
    at: Int64


def explain(cause: str, role: str, previous: int) -> str:
    """Format a cause, such as "silence: order-0 was silent for the failure timeout". A cause of a
    newer release gets no explanation."""
    text = CAUSES.get(cause, "").format(f"{role}-{previous}")
    return f"{cause}: {text}" if text else cause
