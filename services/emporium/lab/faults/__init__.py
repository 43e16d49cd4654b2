"""Fault injection for scenarios, lessons, the demo and benchmarks."""
