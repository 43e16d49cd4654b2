"""For tests of an upgrade only: a copy of the source with one more message version.

Only the number differs: the messages of the added version are those of the newest. That is enough
to test that replicas of two versions understand each other in both directions.
"""

import re
from pathlib import Path
from typing import Final

from emporium_tools.errors import ToolError

WIRE: Final = Path("services/emporium/core/replication/wire.py")
_NEWEST: Final = re.compile(r"(?m)^(NEWEST_MESSAGE_VERSION(?:: \S+)? = )([0-9]+)$")


def raise_message_version(folder: Path) -> int:
    """Raise the newest message version of a copy of the source by one. Returns the new one. Raises
    ToolError."""
    path = folder / WIRE
    text = path.read_text("utf-8")
    found = _NEWEST.findall(text)
    if len(found) != 1:
        raise ToolError(
            f"{WIRE}: expected one NEWEST_MESSAGE_VERSION = NUMBER line, found {len(found)}"
        )
    raised = int(found[0][1]) + 1
    path.write_text(_NEWEST.sub(rf"\g<1>{raised}", text), "utf-8")
    return raised
