"""The meaning of the numbers of a status as metrics, and whether each is a counter.

A number that only grows is a counter and its metric ends in `_total`; all others are gauges.
"""

from __future__ import annotations

from typing import Final

COUNTERS: Final[dict[str, str]] = {
    "dropped_events": "Requests and messages refused because the queue of the driver was full",
    "refused_connections": "Connections to the internal port that were refused",
    "dropped_frames": "Messages to others that were dropped, the queue to them being full",
    "unsendable_messages": "Messages that are too large to be sent, or no text",
    "lost_activity_lines": "Lines of the activity log that couldn't be written",
    "sales": "Sales in the ledger, as far as they are applied here",
    "hits": "Reads answered from a copy",
    "misses": "Reads for which there was no copy that counts",
    "fills": "Copies that were stored",
    "fills_refused": "Copies that came too late to be stored",
    "invalidated": "Copies dropped because the catalog said so",
    "grants": "Leases granted to this holder",
    "sessions": "Sessions that this holder has begun",
    "lapses": "Leases of this holder that ran out",
}
GAUGES: Final[dict[str, str]] = {
    "up": "1 unless the replica was shut down by a fault hook, or copies rows before it starts",
    "serving": "1 while requests can be served",
    "epoch": "Newest epoch known",
    "leading": "1 at the replica that leads",
    "voter": "1 where the incarnation is in the voter set",
    "outside": "1 where the id isn't in the voter set",
    "group_voters": "Voters of the group",
    "caught_up": "1 within one batch of what is known to be committed",
    "reaches_majority": "1 while a majority of the voters is heard",
    "active_faults": "Faults between processes that an operator has made and that begin here",
    "clock_ahead": "1 while the clock is more than 10 s ahead of a majority's",
    "transferring": "1 while it gives its leadership away",
    "shutting_down": "1 after SIGTERM",
    "commit": "Index up to which the log is committed, as known here",
    "lag_entries": "Entries that are known to be committed and aren't applied here",
    "lag_seconds": "How long ago the newest entry that is applied here was the group's newest",
    "missing_rows": "Sales or orders that are still to come from another replica",
    "applied": "Index up to which the log is applied",
    "visible_index": "Index up to which entries may be shown",
    "last_index": "Index of the last entry of the log",
    "first_index": "Index of the first entry that is kept",
    "snapshot_index": "Index of the newest snapshot; 0: none",
    "last_sale_timestamp_seconds": "When the newest sale was committed, since 1970; 0: none",
    "answers_when_sold": "1 where a purchase is answered before the order group has recorded it",
    "unrecorded_sales": "Sales that the order group's leader has and its group hasn't recorded yet",
    "missed_orders": "Orders that the replica missed before its last return",
    "refusals": "Refused request ids that are kept",
    "refusals_full_ratio": "Part of the memory for refusals that is used, 0 to 1",
    "ledger_mismatch": "1 while purchases are refused, the ledger not holding the orders' past",
    "held_replies": "Answers that wait until they may be told",
    "waiting_events": "Events that wait for the driver",
    "viewers": "Viewers of the cluster's events",
    "calls_in_flight": "Calls to other processes without an answer yet",
    "message_version": "Message version that is spoken with everybody",
    "gap_seconds": "For how long nobody has been able to buy; 0 while the store sells",
    "longest_gap_seconds": "Longest time of the last ten minutes in which nobody could buy",
    "lease": "1 while this holder has a lease",
    "minimum_index": "Commit index below which no copy is kept",
    "copies": "Copies that are kept",
    "key_minimum_indexes": "Keys with a commit index of their own below which no copy is kept",
}
NAMES: Final = frozenset(
    {
        *("id", "replica", "leader", "granter"),
        *("catalog_leader", "catalog_epoch", "order_leader", "order_epoch"),
    }
)
"""Numbers that name a process or its leadership. They measure nothing: the labels have the first
two, and `leading` and `epoch` of the replicas say the rest."""
VERSION: Final = "0.1.0"
"""The version in pyproject.toml, which isn't in an image."""


def meaning(name: str) -> tuple[str, bool] | None:
    """The meaning of a number of the status, and whether it is a counter; None for `NAMES`."""
    if name in COUNTERS:
        return COUNTERS[name], True
    return (GAUGES[name], False) if name in GAUGES else None
