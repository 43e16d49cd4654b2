"""Plays lessons against a running store."""
