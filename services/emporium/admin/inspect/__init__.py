"""Reads a store's data without changing it: replay, verification and export."""
