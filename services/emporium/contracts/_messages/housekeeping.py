"""Commands that the catalog's leader proposes by itself, from feature level 5 on."""

from __future__ import annotations

from typing import ClassVar

from emporium.replication.wire import Int64, Record


class LimitRejections(Record, frozen=True):
    """Bounds the stored rejections (PROTOCOL 3.3). The limits are in the log, so that all replicas
    have the same tables whatever their settings are."""

    min_level: ClassVar[int] = 5
    max_kept: Int64  # the capacity of the table that keeps rejections for 24 hours
    max_brief: Int64  # the capacity of the overflow table
    brief_ms: Int64  # the minimum time that the overflow table keeps a rejection


class ExpireBatch(Record, frozen=True):
    """Expire overdue holds until their order lines add up to `lines`. Unlike with ExpireHolds,
    which it replaces, small holds share one ledger row."""

    min_level: ClassVar[int] = 5
    stamp: Int64
    lines: Int64
