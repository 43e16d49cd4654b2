"""Commands that the catalog's leader proposes by itself, from feature level 5 on."""

from typing import ClassVar

from emporium.core.replication.wire import Int64, Record


class LimitRejections(Record, frozen=True):
    """Limits how many rejections the catalog stores for answering retries (PROTOCOL 3.3). The
    limits are in the log, so that all replicas have the same tables whatever their settings are."""

    min_level: ClassVar[int] = 5
    max_kept: Int64  # the capacity of the table that keeps rejections for 24 hours
    # The capacity of the overflow table, which takes new rejections when the 24-hour table is full.
    max_brief: Int64
    brief_ms: Int64  # the minimum time that the overflow table keeps a rejection


class ExpireBatch(Record, frozen=True):
    """Expire overdue holds until their order lines add up to `lines`. Several small holds expire in
    one ledger row, whereas the older command ExpireHolds writes a row for each hold."""

    min_level: ClassVar[int] = 5
    stamp: Int64
    lines: Int64
