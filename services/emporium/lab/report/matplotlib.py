"""Loads the optional plotting library."""

import importlib
from types import ModuleType

from emporium.local.errors import LocalError


def require_matplotlib() -> ModuleType:
    """Import matplotlib. Raises LocalError if it is missing, so call this before measuring."""
    try:
        return importlib.import_module("matplotlib")
    except ImportError:
        raise LocalError(
            "plots require matplotlib",
            "run `make venv` in a checkout or `pip install matplotlib`, or pass --no-plots (for"
            " `bench`, omit --plots)",
        ) from None
