"""`python -m emporium.admin._restore_replica`: the init container of the chart's catalog pods."""

import sys

from emporium.admin.archive.restore_replica import main

if __name__ == "__main__":
    sys.exit(main())
