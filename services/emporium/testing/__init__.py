"""A real temporary shop for a backend's tests. See docs/selling/python-client.md."""

import importlib
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from emporium.testing.temporary_store import TemporaryStore

__all__ = ["TemporaryStore"]

if not TYPE_CHECKING:  # a type checker would accept any name if it saw `__getattr__`

    def __getattr__(name: str) -> Any:
        """Import the store on first use, because every pytest run loads `plugin` from here."""
        if name not in __all__:
            raise AttributeError(f"module 'emporium.testing' has no attribute {name!r}")
        return getattr(importlib.import_module("emporium.testing.temporary_store"), name)
