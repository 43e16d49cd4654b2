"""Distinguishes a bug in the code from a fault of the data or the machine."""

from __future__ import annotations

import traceback
from collections.abc import Callable
from pathlib import PurePath
from typing import Any

from emporium.ledger.json_text import BadState
from emporium.ops.errors import FatalError
from emporium.replication.wire import Unsupported


def is_bug(error: Exception) -> bool:
    """A plain LookupError is a missing row, whereas a KeyError or IndexError is a bug."""
    faults = (FatalError, Unsupported, BadState, OSError, MemoryError)
    return not isinstance(error, faults) and type(error) is not LookupError


def prefetch_safely(prefetch: Callable[[list[Any]], None], requests: list[Any]) -> None:
    """Run a batched lookup, ignoring bugs. Each request then does its own lookup, so a bug fails
    only the affected request."""
    try:
        prefetch(requests)
    except Exception as error:
        if not is_bug(error):
            raise


def describe(error: Exception, frames: int = 1) -> str:
    """The error and its innermost frames, in one line."""
    stack = reversed(traceback.extract_tb(error.__traceback__, -frames))
    places = ", ".join(f"{PurePath(each.filename).name}:{each.lineno}" for each in stack)
    return f"{error!r:.200} at {places}"
