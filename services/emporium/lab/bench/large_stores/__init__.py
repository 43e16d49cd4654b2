"""Stores with many items, holds or past sales."""
