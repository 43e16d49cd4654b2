"""Protection from overload: admission control, request queues, fair scheduling and rate limits."""
