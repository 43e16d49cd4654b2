"""A role of a program of other message versions: `other_version.py NEWEST OLDEST ROLE`.

The program is this one; only what it says of itself differs, which is enough as long as no message
has changed its form.
"""

import os
import sys

from emporium.core.replication import wire
from emporium.http import serve

if __name__ == "__main__":
    wire.NEWEST_MESSAGE_VERSION = int(sys.argv[1])
    wire.OLDEST_MESSAGE_VERSION = int(sys.argv[2])
    sys.exit(serve.main(sys.argv[3:], dict(os.environ)))
