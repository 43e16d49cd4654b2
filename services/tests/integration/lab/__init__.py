"""Scenarios, benchmarks, lessons and grading."""
