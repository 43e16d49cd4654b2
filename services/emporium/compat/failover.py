"""Released constants of `bench.failover`, whose polling the fault runner took over."""

__all__ = ["CHECK_S", "STATUS_S"]

CHECK_S = 0.02
STATUS_S = 0.3
