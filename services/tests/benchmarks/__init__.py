"""Benchmarks that are not part of the package. Run them from `services/` with `python -m`."""
