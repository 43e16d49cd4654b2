"""Argument parsing and output that several commands share."""
