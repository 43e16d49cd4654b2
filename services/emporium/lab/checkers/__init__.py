"""Checks of recorded histories: conservation and linearizability."""
