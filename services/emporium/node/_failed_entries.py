"""Tells the frontends which log entry crashed a replica, because they outlive the replica."""

from __future__ import annotations

from collections.abc import Iterable

from emporium.contracts._messages.bugs import ENTRY_VERSION, PROCEDURE, EntryFailed
from emporium.net.streams import Stream
from emporium.node._bugs import describe


def announce(index: int, error: Exception, streams: Iterable[Stream]) -> str:
    """Tell the connected frontends. Returns the replica's last log message."""
    for stream in streams:
        if stream.peer.role == "frontend" and stream.version >= ENTRY_VERSION:
            stream.send(EntryFailed(index, type(error).__name__))
    return f"{EntryFailed(index, describe(error))}; {PROCEDURE}"
