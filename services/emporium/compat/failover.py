"""Polling intervals that `bench.failover` exported in earlier releases, kept for old imports."""

__all__ = ["CHECK_S", "STATUS_S"]

CHECK_S = 0.02
STATUS_S = 0.3
