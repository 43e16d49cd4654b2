"""The help text and type of each status field that is exported as a metric.

A number that only grows is a counter and its metric ends in `_total`; all others are gauges.
"""

from typing import Final

COUNTERS: Final[dict[str, str]] = {
    "dropped_events": "Requests and messages dropped because the driver's queue was full",
    "refused_connections": "Connections rejected on the internal port",
    "dropped_frames": "Outgoing messages dropped because a send queue was full",
    "unsendable_messages": "Messages that were too large to send or could not be encoded",
    "lost_activity_lines": "Activity log lines that could not be written",
    "sales": "Sales applied on this replica",
    "ledger_rows": "Ledger rows applied on this replica",
    "holds_confirmed": "Holds confirmed while this replica was the leader",
    "holds_expired": "Holds expired while this replica was the leader",
    "orders_cancelled": "Orders cancelled while this replica was the leader",
    "archive_failures": "Archive failures and repairs reported while this replica was the leader",
    "hits": "Reads served from the cache",
    "misses": "Reads that found no valid cache entry",
    "fills": "Cache entries stored",
    "fills_refused": "Cache fills rejected as stale",
    "invalidated": "Cache entries invalidated by the catalog",
    "grants": "Leases granted to this cache",
    "sessions": "Lease sessions started by this cache",
    "lapses": "Lease expirations in this cache",
}
GAUGES: Final[dict[str, str]] = {
    "up": "1 unless the replica is shut down by fault injection or is copying rows at startup",
    "serving": "1 if the process can serve requests",
    "selling": "1 if orders can succeed through this frontend",
    "epoch": "Highest election epoch known to this process",
    "leading": "1 if this replica is the leader",
    "voter": "1 if this replica is a voter; 0 if it is a learner, for example after a disk loss",
    "outside": "1 if this replica's ID is not in the voter set",
    "group_voters": "Number of voters in the group",
    "caught_up": "1 if this replica is within one batch of the known commit index",
    "reaches_majority": "1 if this replica is in contact with a majority of voters",
    "active_faults": "Injected faults on this process's outgoing links and disk",
    "can_commit": "1 on a leader whose entries a majority accepts",
    "stalled": "1 on a follower that lacks entries or a leader, and makes no progress",
    "unlinked": "1 on a leader that is not working with the other group's leader",
    "clock_ahead": "1 if the local clock is more than 10 s ahead of the majority's",
    "clock_offset_seconds": "Majority's clock minus cluster time; 0 except on the catalog's leader",
    "archive_lag_seconds": "Age of the oldest unarchived row, or time without a working archiver",
    "archive_lag_rows": "Ledger rows that the archive is not known to have",
    "archive_failing": "1 while any archiver has a problem, or none is reporting",
    "archive_unverified_seconds": "Time since the archive was verified, or else since the election",
    "journal_bytes": "Size of the journal, without its write-ahead log",
    "disk_free_bytes": "Space available on the file system of the data directory",
    "disk_size_bytes": "Size of the file system of the data directory",
    "impaired": "1 while this replica avoids leadership because of its disk or links",
    "failure_timeout_seconds": "Current failure timeout, including any backoff",
    "transferring": "1 while this replica is transferring leadership",
    "shutting_down": "1 while the replica is shutting down after SIGTERM",
    "commit": "Highest log index known to be committed",
    "lag_entries": "Committed entries not yet applied on this replica",
    "lag_seconds": "Replication lag of this replica in seconds",
    "missing_rows": "Sales or orders still to be fetched from another replica",
    "applied": "Highest applied log index",
    "visible_index": "Highest log index visible to clients",
    "last_index": "Index of the last log entry",
    "first_index": "Index of the first retained log entry",
    "snapshot_index": "Index of the latest snapshot, or 0 if there is none",
    "last_sale_timestamp_seconds": "Unix time of the latest sale, or 0 if there is none",
    "answers_when_sold": "1 if purchases are acknowledged before the order group records them",
    "unrecorded_sales": "Sales known to the order leader but not yet recorded by its group",
    "copying_ledger": "1 while sales wait for this order leader to copy the catalog's ledger",
    "missed_orders": "Orders this replica missed during its last outage",
    "items": "Items in the catalog",
    "overfull_items": "Items whose capacity or stock cannot cover all their orders",
    "open_holds": "Held orders that await confirmation",
    "holds_full_ratio": "Open holds as a fraction of their limit, from 0 to 1",
    "refusals": "Retained idempotency keys of rejected purchases",
    "refusals_full_ratio": "Used fraction of the rejection table, from 0 to 1",
    "ledger_mismatch": "1 if purchases are rejected because catalog and orders have diverged",
    "held_replies": "Responses waiting for their log entries to become visible",
    "waiting_events": "Events in the driver's queue",
    "viewers": "Clients connected to the cluster event stream",
    "waiting_polls": "Long polls waiting for the next event of the feed",
    "calls_in_flight": "Calls to other processes awaiting a response",
    "feature_level": "Feature level that the replica has applied",
    "supported_feature_level": "Newest feature level that this release supports",
    "message_version": "Message version supported by all connected peers",
    "gap_seconds": "Duration of the current write downtime, or 0 if there is none",
    "longest_gap_seconds": "Longest write downtime in the last ten minutes",
    "lease": "1 if this cache holds a valid lease",
    "minimum_index": "Lowest commit index at which cache entries are accepted",
    "copies": "Number of cache entries",
    "key_minimum_indexes": "Cache keys that have their own minimum commit index",
}
NAMES: Final = frozenset(
    {
        *("id", "replica", "leader", "granter"),
        *("catalog_leader", "catalog_epoch", "order_leader", "order_epoch"),
    }
)
"""Status fields that identify a process or its leadership, and are not exported. `id` and `replica`
already appear as the label `id`, and the replicas' `leading` and `epoch` metrics cover the rest."""


def meaning(name: str) -> tuple[str, bool] | None:
    """A status field's help text and whether it is a counter; None if it is not exported."""
    if name in COUNTERS:
        return COUNTERS[name], True
    return (GAUGES[name], False) if name in GAUGES else None
