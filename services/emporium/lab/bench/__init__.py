"""Measurements: throughput, latency per tier and fail-over times, each beside a bare endpoint."""
