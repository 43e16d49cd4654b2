"""Commands that the catalog's leader proposes by itself, from feature level 5 on."""

from __future__ import annotations

from typing import ClassVar

from emporium.replication.wire import Int64, Record


class LimitRejections(Record, frozen=True):
    """Bounds the stored rejections (PROTOCOL 3.3). The limits are in the log, so that all replicas
    have the same tables whatever their settings are."""

    min_level: ClassVar[int] = 5
    max_kept: Int64  # for 24 hours
    max_brief: Int64  # further ones
    brief_ms: Int64  # for which those are kept at least


class ExpireBatch(Record, frozen=True):
    """Replaces ExpireHolds, and writes one row. It stops when the holds have this many lines."""

    min_level: ClassVar[int] = 5
    stamp: Int64
    lines: Int64
