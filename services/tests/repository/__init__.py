"""Checks of the repository and its tools."""
