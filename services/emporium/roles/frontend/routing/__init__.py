"""Routes reads and writes to caches and replicas, with retries."""
