"""The data of earlier releases in `tests/fixtures`, and a program that kills their migration."""

import contextlib
import itertools
import json
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

from emporium.core.migrations.replica_directory import Migration
from emporium.core.storage.data_folder import DataFolder
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.state_machine import OrderState

FIXTURES = Path(__file__).parents[1] / "fixtures"
MACHINES = {"catalog": CatalogState, "order": OrderState}


def unpack(fixture, target):
    """Extract `store`, `backup` and `placed`, and return what the release reported."""
    archive = FIXTURES / f"{fixture}.tar.xz"
    subprocess.run(["tar", "-xf", archive, "-C", target], check=True)
    return json.loads((target / "expected.json").read_text())


def start(directory, role="catalog", progress=lambda _: None, **options):
    """Open and close a directory as a starting replica does."""
    migration = Migration(directory, role, MACHINES[role], progress)
    with contextlib.closing(DataFolder(directory, open_journal=migration.open, **options)) as data:
        return data.open()


def contents(directory):
    """The stored data by path. Even a reader changes the lock and SQLite's shared memory."""
    return {
        path.relative_to(directory): data
        for path in directory.rglob("*")
        if path.is_file() and not path.name.endswith(("lock", "-shm"))
        if (data := path.read_bytes())
    }


def listing(directory):
    """The inode and size of each file, recursively."""
    return {
        each.name: listing(each) if each.is_dir() else (each.inode(), each.stat().st_size)
        for each in os.scandir(directory)
    }


def start_and_die(directory, changes):
    """SIGKILL this process after that many calls that changed the directory."""
    seen = []

    def after_call(_frame, event, function):
        owner = getattr(function, "__self__", None)
        module = getattr(function, "__module__", None) or type(owner).__module__
        if event == "c_return" and module in ("posix", "sqlite3", "_sqlite3", "_io"):
            files = listing(directory)
            if [files] != seen[-1:]:
                seen.append(files)
            if len(seen) > changes:
                os.kill(os.getpid(), signal.SIGKILL)

    sys.setprofile(after_call)
    start(directory)


if __name__ == "__main__":
    source, copies = map(Path, sys.argv[1:])
    for point in itertools.count(1):
        copy = shutil.copytree(source, copies / str(point))
        if not (child := os.fork()):
            start_and_die(copy, point)
            os._exit(0)
        if (code := os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])) != -signal.SIGKILL:
            sys.exit(code)
