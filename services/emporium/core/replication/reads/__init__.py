"""Linearizable reads, and the point at which a write becomes visible."""
