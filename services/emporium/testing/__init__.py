"""A real temporary shop for a backend's tests. See docs/selling/python-client.md."""

# Lazy, because every pytest run loads `plugin` from this package.
lazy from emporium.testing.temporary_store import TemporaryStore

__all__ = ["TemporaryStore"]
