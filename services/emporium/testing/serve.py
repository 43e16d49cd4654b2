"""Runs one role of a temporary shop or, without arguments, the server that forks those processes.

Tests can advance the shop's clock: cluster time is at least the time in the file `cluster-time` of
the replica's data directory. Once a log entry is stamped with that time, the clock keeps running
from there. Only this program reads the file, so no route, setting or file can advance the time of a
production store.
"""

import os
import sys
from pathlib import Path
from typing import Final

TIME_FILE: Final = "cluster-time"


def _earliest_time() -> int:
    try:
        return int(Path(os.environ["EMPORIUM_DATA_DIR"], TIME_FILE).read_bytes())
    except FileNotFoundError:
        return 0


if __name__ == "__main__":
    from emporium.core.node.node import Node
    from emporium.http import fork_server, serve

    clock = property(lambda node: max(node.core.time.now(), _earliest_time()))
    Node.clock = clock  # type: ignore[assignment, method-assign]
    sys.exit(serve.main(sys.argv[1:], dict(os.environ)) if sys.argv[1:] else fork_server.main())
