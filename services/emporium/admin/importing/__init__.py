"""Imports an item file into a running store."""
