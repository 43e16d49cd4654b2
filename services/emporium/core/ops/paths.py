"""Checks whether a file exists, without mistaking an inaccessible file for a missing one.

From Python 3.14 on, `Path.exists` returns False for every error. Stored data would then look lost.
"""

import errno
from pathlib import Path


def exists(path: Path) -> bool:
    """Whether the path exists. Raises OSError if that cannot be determined."""
    try:
        path.stat()
    except OSError as error:
        if error.errno not in (errno.ENOENT, errno.ENOTDIR, errno.ELOOP):
            raise
        return False
    except ValueError:  # no file can have this name
        return False
    return True
