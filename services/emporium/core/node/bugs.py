"""Distinguishes a bug in the code from a fault of the data or the machine."""

import traceback
from collections.abc import Callable
from pathlib import PurePath
from typing import Any

from emporium.core.ledger.json_text import BadState
from emporium.core.ops.errors import FatalError
from emporium.core.replication.wire import Unsupported


def is_bug(error: Exception) -> bool:
    """Whether the error indicates a bug. A plain LookupError does not, because it reports a missing
    ledger row, but its subclasses KeyError and IndexError do."""
    faults = (FatalError, Unsupported, BadState, OSError, MemoryError)
    return not isinstance(error, faults) and type(error) is not LookupError


def prefetch_safely(prefetch: Callable[[list[Any]], None], requests: list[Any]) -> None:
    """Run a batched lookup for `requests`, ignoring an exception that indicates a bug. After such
    an exception, each request does its own lookup, so the bug fails only the affected request."""
    try:
        prefetch(requests)
    except Exception as error:
        if not is_bug(error):
            raise


def describe(error: Exception, frames: int = 1) -> str:
    """Describe the error in one line, with the locations of its innermost stack frames."""
    stack = reversed(traceback.extract_tb(error.__traceback__, -frames))
    places = ", ".join(f"{PurePath(each.filename).name}:{each.lineno}" for each in stack)
    return f"{error!r:.200} at {places}"
