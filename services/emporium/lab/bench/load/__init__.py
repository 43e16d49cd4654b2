"""Throughput and latency with many clients and connections."""
