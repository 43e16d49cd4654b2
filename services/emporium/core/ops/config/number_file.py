"""Follows a number in a file, which the chart changes without restarting the process."""

import contextlib
from collections.abc import Callable
from pathlib import Path
from typing import Final

from emporium.core.ops.ticker import Ticker

READ_MS: Final = 2_000.0


def follow_number(path: str, apply: Callable[[int], object]) -> Ticker:
    """Start passing the file's number to `apply` periodically. An unusable file is skipped."""

    def read() -> float:
        with contextlib.suppress(OSError, ValueError):
            apply(int(Path(path).read_text("utf-8")))
        return ticker.until_next(READ_MS)

    ticker = Ticker("number-file", read)
    ticker.start()
    return ticker
