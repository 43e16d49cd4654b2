"""Starts and stops a temporary shop. Run as a program, it removes the shop in a given directory."""

import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import IO, Final, cast

from emporium.contracts.edition import SHOP
from emporium.local import ports
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.layout import HEALTH_OFFSET, HOST, INTERNAL_OFFSET, Endpoint, Plan
from emporium.local.readiness import wait_until_answers
from emporium.testing.serve import TIME_FILE

TIMEOUT_S: Final = 60.0
_ROLES: Final = ("frontend", "catalog", "order")
_PROGRAM: Final = "emporium.testing.serve"
_PYTHON: Final = (sys.executable, "-P", "-m")
_VARIABLES: Final = ("EMPORIUM_", "PYTHON", "PATH", "HOME", "LANG", "LC_", "LD_", "DYLD_")
_WATCHDOG: Final = ("/bin/sh", "-c", 'read -r _ || exec "$@"', "emporium-watchdog")
"""A shell that runs the cleanup command if the test process dies. A normal shutdown writes a line
to its stdin, so an end of input without a line means that the test process is gone."""


class _IsolatedLauncher(Launcher):
    def environment(self, endpoint: Endpoint) -> dict[str, str]:
        """Pass on only the environment variables that the store needs. Others can differ from test
        to test, and each distinct environment would start another fork server, the process from
        which the store's processes are forked."""
        variables = super().environment(endpoint)
        return {name: text for name, text in variables.items() if name.startswith(_VARIABLES)}


@contextmanager
def running(settings: Mapping[str, str]) -> Iterator[Launcher]:
    """Start a shop, and yield its launcher once the shop responds. The shop is removed when the
    block or this process ends. Raises LocalError."""
    with ExitStack() as stack:
        endpoints = stack.enter_context(_reserved_endpoints())
        root = stack.enter_context(tempfile.TemporaryDirectory(prefix="emporium-test-"))
        # `advance_time` changes only the catalog's time. The cache is therefore off, because a
        # frontend would check cached sale windows against the real time. Clock resets are manual,
        # because an automatic reset would undo the advance.
        own = {"CLOCK_RESET": "manual", **settings}
        plan = Plan(SHOP, "off", endpoints, settings=tuple(own.items()))
        launcher = _IsolatedLauncher(StoreFolder(Path(root)), plan, (*_PYTHON, _PROGRAM))
        watchdog = subprocess.Popen(  # noqa: S603
            [*_WATCHDOG, *_PYTHON, __name__, root],
            bufsize=0,
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            env=launcher.environment(endpoints[0]),
            start_new_session=True,
        )
        os.register_at_fork(after_in_child=cast("IO[bytes]", watchdog.stdin).close)
        stack.callback(watchdog.communicate, b"\n")
        stack.callback(launcher.stop, grace_s=0)
        launcher.prepare()
        launcher.start_all(fork=True, fork_command=launcher.command)
        wait_until_answers(launcher, TIMEOUT_S)
        yield launcher


def advance_time(launcher: Launcher, stamp_ms: int) -> None:
    """Advance cluster time to `stamp_ms` at the catalog's next step."""
    draft = launcher.folder.root / TIME_FILE
    draft.write_text(str(stamp_ms), "ascii")
    draft.replace(launcher.folder.replica("catalog-0") / TIME_FILE)


@contextmanager
def _reserved_endpoints() -> Iterator[tuple[Endpoint, ...]]:
    """Reserve ports for the shop's processes, and yield their endpoints. The ports are outside the
    default ranges of `PortBlocks`, which suffice for only 12 test processes, whereas pytest-xdist
    starts one per core."""
    size = len(_ROLES) + 1  # `PortBlocks` binds the extra port, to lock the range
    ranges = range(ports.LAST, ports.LAST + INTERNAL_OFFSET, size)
    offsets = [use + n for use in (0, INTERNAL_OFFSET, HEALTH_OFFSET) for n in range(len(_ROLES))]
    # Allocate from the top, because preset 002 uses port 30001.
    with closing(ports.PortBlocks(ranges[::-1], size, count=1)) as blocks:
        base = blocks.free_base(HOST, offsets)
        yield tuple(Endpoint(role, 0, HOST, port) for port, role in enumerate(_ROLES, base))


if __name__ == "__main__":
    orphan = Launcher.recorded(StoreFolder(Path(sys.argv[1])))
    if orphan and _PROGRAM in orphan.command:
        orphan.stop(grace_s=0)
        shutil.rmtree(orphan.folder.root)
