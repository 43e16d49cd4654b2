"""A role that holds when it has copied one part of another replica's rows: `held_copy.py ROLE`."""

import os
import sys
import threading
from pathlib import Path

import pytest

from emporium.core.node import row_copying
from emporium.core.ops.files import sync_file
from emporium.http import serve

_synced = list[Path]()


def _sync_once(path: Path) -> None:
    """The first part is shown as always; the second one never is."""
    if _synced:
        threading.Event().wait()
    _synced.append(path)
    sync_file(path)


if __name__ == "__main__":
    pytest.MonkeyPatch().setattr(row_copying, "sync_file", _sync_once)
    sys.exit(serve.main(sys.argv[1:], dict(os.environ)))
