#!/usr/bin/env python3
"""A real Kubernetes on this machine; `cluster.py --help` lists its verbs.

It needs Python 3.15 and only its standard library; README.md lists the other requirements.
"""

from __future__ import annotations

import sys
from pathlib import Path

if sys.version_info < (3, 15):  # this may be any python3
    sys.exit("cluster: Python 3.15 or newer is required; set PYTHON=/path/to/python3")

sys.dont_write_bytecode = True  # runs as root: leave nothing in the user's checkout
HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "services")]

from emporium_cluster.cli import main  # noqa: E402 - the folders have to be on the path first

if __name__ == "__main__":
    sys.exit(main())
