"""Turns a row's cells into an item's id, price, stock and rules."""
