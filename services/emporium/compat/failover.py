"""Constants that `bench.failover` exported before its polling moved into the fault runner."""

__all__ = ["CHECK_S", "STATUS_S"]

CHECK_S = 0.02
STATUS_S = 0.3
