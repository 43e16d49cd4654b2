"""Protection from overload: admission, request queues, lanes and rate limits."""
