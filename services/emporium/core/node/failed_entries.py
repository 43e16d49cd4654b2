"""Tells the frontends which log entry crashed a replica, so they can report it after the exit."""

from collections.abc import Iterable

from emporium.core.contracts.messages.bugs import PROCEDURE, EntryFailed
from emporium.core.net.streams import Stream
from emporium.core.node.bugs import describe


def announce(index: int, error: Exception, streams: Iterable[Stream]) -> str:
    """Tell the connected frontends that applying entry `index` raised `error`. Returns the message
    that the replica logs before it exits."""
    for stream in streams:
        if stream.peer.role == "frontend":
            stream.send(EntryFailed(index, type(error).__name__))
    return f"{EntryFailed(index, describe(error))}; {PROCEDURE}"
