"""Shows the user what kubectl writes to standard error.

A kubeconfig's credential plugin shares that stream, and any call of kubectl may run the plugin. It
writes its login prompt there, or explains over several lines why it has failed.
"""

import re
import sys
from typing import Final

from emporium.core.ops.progress import ProgressLine

_LOG_RECORD: Final = re.compile(r"(?m)^E\d{4} \d\d:.*\n(?:\t.*\n)*(?: >.*\n)?")
"""kubectl logs each failed attempt, and then repeats the error in its final message."""
_FAILED_IN_POD: Final = "command terminated"


class Messages:
    """The standard error of one call. The methods take everything that it has written so far."""

    def __init__(self) -> None:
        self.shown = ""

    def show(self, written: bytes) -> None:
        """Print the new text of a call that is still running, and may be waiting for the user."""
        if new := _text(written)[len(self.shown) :]:
            self.shown += new
            ProgressLine.erase()
            sys.stderr.write(new)
            sys.stderr.flush()

    def reason(self, written: bytes) -> str:
        """Explain a failed call with its last line, and the other lines that were not shown."""
        lines = [line for line in _text(written).splitlines() if line.strip()]
        if len(lines) > 1 and lines[-1].startswith(_FAILED_IN_POD):
            return lines[-2]  # the program's own error, without its traceback
        new = [line for line in lines[:-1] if line not in self.shown]
        return "\n  ".join(dict.fromkeys(new + lines[-1:]))


def _text(written: bytes) -> str:
    return _LOG_RECORD.sub("", written.decode(errors="replace"))
