"""Follows the file with the number of frontends, which the chart changes without a restart."""

import contextlib
from pathlib import Path
from typing import Final

from emporium.core.ops.ticker import Ticker
from emporium.roles.frontend.monitor.peers import Peers

READ_MS: Final = 2_000.0


def follow_minimum(path: Path, peers: Peers) -> Ticker:
    """Start copying the number in `path` to `peers.minimum`. An unusable file changes nothing."""

    def read() -> float:
        with contextlib.suppress(OSError, ValueError):
            peers.minimum = int(path.read_text("utf-8"))
        return ticker.until_next(READ_MS)

    ticker = Ticker("frontend-minimum", read)
    ticker.start()
    return ticker
