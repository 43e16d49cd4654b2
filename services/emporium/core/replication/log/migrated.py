"""Defines the format of log entries that were migrated from journal format 1.

Replicas migrate independently and have compacted different prefixes of the log, so they could not
agree on new chain hashes. A migrated entry therefore keeps its original hash.
"""

import re
from typing import Final

from emporium.core.replication.wire import Record

COMMAND_PREFIX: Final = '["MigratedCommand",'
MIGRATED_GROUP: Final = re.compile(r'\{"migrated_group":"([0-9a-f]{32})",')
"""Extracts the original hash from a migrated bootstrap entry. The original entry may contain a
whole backup, so the migrated entry stores only its hash and not its text."""


class MigratedCommand(Record, frozen=True):
    """Wraps the text of a format 1 command, which is hashed and applied as in that format."""

    original: str
