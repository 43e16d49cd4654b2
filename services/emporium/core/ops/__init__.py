"""Utilities for every process: settings, telemetry, clocks, errors, files and shutdown."""
