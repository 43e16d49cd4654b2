"""Networking between the store's processes: authenticated connections, framing and calls."""
