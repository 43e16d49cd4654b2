"""Add the public surface of the current code to the snapshot. Nothing is ever removed.

Of the Python names, only those of the current code's declared API (api.txt) are added.
"""

import argparse
import sys

from emporium_tools.errors import ToolError
from emporium_tools.releases import checkout
from tests.support.repository import ROOT
from tests.surface import compare, python_api, snapshot


def main():
    """Run `make surface`."""
    parser = argparse.ArgumentParser(prog="python -m tests.surface", description=__doc__)
    parser.add_argument("commits", nargs="*", metavar="COMMIT", help="Also record these releases.")
    try:
        sources = {commit: checkout(commit) for commit in parser.parse_args().commits}
        recorded = snapshot.read(snapshot.SNAPSHOT)
    except (ToolError, ValueError) as error:
        sys.exit(f"surface: {error}")
    for name, root in (sources | {"current code": ROOT}).items():
        api = python_api.collect(compare.declared()) if root == ROOT else set()
        added = (compare.observe(root) | api) - recorded
        recorded |= added
        sys.stdout.write(f"{name}: {len(added)} new entries\n")
    text = snapshot.HEADER + snapshot.render(recorded)
    if garbled := recorded - snapshot.parse(text):
        sys.exit(f"surface: names must not contain spaces or parentheses: {sorted(garbled)}")
    snapshot.SNAPSHOT.write_text(text, "utf-8")


if __name__ == "__main__":
    main()
