"""Lets followers store the rows that the leader has decided (PROTOCOL 1.21).

The leader sends the rows of a large entry together with that entry's commit. They are only a
shortcut: a follower that lacks them applies the command, as every replica does after a restart.
"""

from typing import Final

from emporium.core.replication import messages as m

MAX_KEPT: Final = 64
MAX_CHARACTERS: Final = 60 * 1024
"""The size limit of one entry's rows, so that all kept rows fit in one message."""


class Adoptable:
    """The newest entries' rows: those that this replica has decided as leader, or has received."""

    def __init__(self) -> None:
        self._kept: dict[int, m.EntryRows] = {}  # by log index

    def keep(self, rows: m.EntryRows) -> None:
        """Remember the rows of a committed entry."""
        if sum(map(len, rows.rows)) <= MAX_CHARACTERS:
            self._kept[rows.index] = rows
            if len(self._kept) > MAX_KEPT:
                del self._kept[min(self._kept)]

    def on_received(self, _peer: object, message: m.AdoptRows) -> None:
        """Keep the leader's rows until their entries are committed and durable here."""
        for rows in message.entries:
            self.keep(rows)

    def between(self, after: int, last: int) -> tuple[m.EntryRows, ...]:
        """The kept rows of the entries above index `after`, up to `last`."""
        if not self._kept or last <= after:
            return ()
        return tuple([rows for index, rows in self._kept.items() if after < index <= last])

    def take(self, entry: m.Entry) -> m.EntryRows | None:
        """Remove and return the rows of exactly this entry, if they have arrived."""
        rows = self._kept.pop(entry.index, None)
        return rows if rows and rows.chain == entry.chain else None
