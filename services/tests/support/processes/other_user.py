"""Lets root act as another user, who may be unable to read Python or the checkout.

A test that uses this module needs the mark `other_user`. As a program, it runs a command:
`python other_user.py UID WORD ...`.
"""

import contextlib
import importlib._bootstrap
import os
import sys
from unittest import mock


@contextlib.contextmanager
def acting_as(user):
    """Switch the whole process to `user`. Modules are still imported as root."""
    find_and_load = importlib._bootstrap._find_and_load

    def import_as_root(*arguments, **options):
        current = os.geteuid()
        os.seteuid(0)
        try:
            return find_and_load(*arguments, **options)
        finally:
            os.seteuid(current)

    os.setresuid(user, user, 0)
    try:
        with mock.patch.object(importlib._bootstrap, "_find_and_load", import_as_root):
            yield
    finally:
        os.setresuid(0, 0, 0)


if __name__ == "__main__":
    from emporium.cli.main import main

    os.setgroups([])
    os.setgid(int(sys.argv[1]))
    with acting_as(int(sys.argv[1])):
        sys.exit(main(sys.argv[2:]))
