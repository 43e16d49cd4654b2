"""The archiver's sidecar: derives the archive token, so that the archiver never has the operator's.

It follows the Secret through a rotation, whoever owns it. Its arguments are the operator token file
and a directory that the archiver mounts.
"""

import signal
import sys
import time
from pathlib import Path

from emporium.core.ops.config import token_files

source, directory = map(Path, sys.argv[1:])
signal.signal(signal.SIGTERM, lambda *_: sys.exit())  # process 1 has no default handler
while True:
    tokens = map(token_files.archive_token, token_files.read_tokens(source))
    (directory / ".next").write_text("\n".join(tokens), "utf-8")
    (directory / ".next").replace(directory / "archive-token")
    time.sleep(1)
