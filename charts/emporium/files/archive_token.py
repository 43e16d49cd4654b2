"""The archiver's sidecar: derives the archive token, so that the archiver never has the operator's.

It follows the Secret through a rotation, whoever owns it. Its arguments are the operator token file
and a directory that the archiver mounts. A pinned 0.3.0 image has no archive token, so it gets a
copy of the operator token under that name. A third argument, `--copy`, asks for this on behalf of
a pinned catalog.
"""

import signal
import sys
import time
from pathlib import Path

from emporium.core.ops.config import token_files

source, directory = map(Path, sys.argv[1:3])
signal.signal(signal.SIGTERM, lambda *_: sys.exit())  # process 1 has no default handler
while True:
    name, tokens = "operator-token", token_files.read_tokens(source)
    if hasattr(token_files, "archive_token") and "--copy" not in sys.argv:
        name, tokens = "archive-token", [token_files.archive_token(each) for each in tokens]
    (directory / ".next").write_text("\n".join(tokens), "utf-8")
    (directory / ".next").replace(directory / name)
    time.sleep(1)
