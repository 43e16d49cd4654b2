"""Injected bugs, and the directed schedules that expose them."""
