"""Downtime and throughput under faults."""
