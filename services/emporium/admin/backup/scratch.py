"""Creates temporary directories on a data or backup volume, and removes abandoned ones."""

import contextlib
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from emporium.core.ops.errors import DataFolderInUse
from emporium.core.storage.data_folder import locked

SCRATCH_PREFIX: Final = ".pulled-"


@contextlib.contextmanager
def scratch_in(folder: Path) -> Iterator[Path]:
    """Create a temporary directory in `folder`, and keep it locked during the `with` block. Raises
    OSError."""
    with tempfile.TemporaryDirectory(dir=folder, prefix=SCRATCH_PREFIX) as name, locked(Path(name)):
        yield Path(name)


def remove_abandoned(folder: Path) -> None:
    """Remove the temporary directories that killed processes left in `folder`, because they may
    fill most of the volume. Raises OSError."""
    for old in folder.glob(f"{SCRATCH_PREFIX}*"):
        with contextlib.suppress(DataFolderInUse), locked(old):  # skip directories that are in use
            shutil.rmtree(old, ignore_errors=True)
