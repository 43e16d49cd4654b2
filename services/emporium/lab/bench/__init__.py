"""Benchmarks of throughput, latency, failover and scale, and their baseline systems."""
