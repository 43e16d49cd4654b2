#!/usr/bin/env python3
"""The command behind the aws-* targets of make; `aws.py --help` lists its verbs.

It needs Python 3.15 and only its standard library.
"""

from __future__ import annotations

import sys
from pathlib import Path

if sys.version_info < (3, 15):  # this may be any python3
    sys.exit("aws: requires Python 3.15 or newer; run make aws-... PYTHON=/path/to/python3")

sys.dont_write_bytecode = True
HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "services")]

from emporium_aws.cli import main  # noqa: E402 - the folders have to be on the path first

if __name__ == "__main__":
    sys.exit(main())
