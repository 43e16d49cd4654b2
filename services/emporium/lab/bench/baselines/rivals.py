"""Runs the PostgreSQL baseline, which must be installed on the machine.

It matches the store's durability guarantee: it has three nodes, and the primary responds once a
standby also has the purchase on disk.
"""

import importlib.util
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from http import HTTPStatus
from pathlib import Path

from emporium.lab.bench import systems_under_test, wrk
from emporium.lab.bench.children import running, wait_until
from emporium.local.errors import LocalError
from emporium.local.interrupts import shielded
from emporium.local.layout import HOST
from emporium.local.ports import free_base
from emporium.local.readiness import get_json

START_S = 30.0
STANDBYS = ("s1", "s2")


def programs(others: Sequence[str] = (wrk.PROGRAM,)) -> Path:
    """The directory of PostgreSQL's binaries. Raises LocalError if a dependency is missing."""
    found = sorted(Path("/usr/lib/postgresql").glob("*/bin/initdb"), key=_version)
    initdb = found[-1] if found else Path(shutil.which("initdb") or "")
    missing = [] if initdb.name else ["postgresql"]
    missing += [name for name in others if not shutil.which(name)]
    if missing:
        raise LocalError(
            f"the comparison requires {' and '.join(missing)}",
            f"on Debian and Ubuntu: apt-get install {' '.join(missing)}",
        )
    if not all(map(importlib.util.find_spec, ("asyncpg", "uvicorn"))):
        raise LocalError(
            "the comparison requires asyncpg and uvicorn",
            "run `make bench-rivals`, which installs them",
        )
    return initdb.parent


def _version(program: Path) -> float:
    return float(program.parts[-3])


class Nodes:
    """PostgreSQL nodes in a temporary directory, on loopback. PostgreSQL refuses to run as root, so
    if the caller is root, the nodes run as the user `postgres`."""

    def __init__(
        self, folder: Path, bin_dir: Path, prefix: Sequence[str] = (), settings: Sequence[str] = ()
    ) -> None:
        """`prefix` is prepended to each command, and runs before the switch to the user `postgres`.
        `settings` are PostgreSQL settings, each as NAME=VALUE."""
        self._prefix, self._settings = prefix, settings
        self._folder, self._bin = folder, bin_dir
        self._user = "postgres" if os.geteuid() == 0 else None
        if self._user:
            shutil.chown(folder, self._user)

    def run(self, program: str, *words: str) -> str:
        """Run one of PostgreSQL's programs to completion. Returns its output. Raises LocalError."""
        prefix, user = self._prefix, self._user
        if prefix and user:
            prefix, user = (*prefix, "setpriv", f"--reuid={user}"), None
        # Capture the output in a file. A server started by pg_ctl would inherit a pipe and keep it
        # open, so `subprocess.run` would never return.
        with tempfile.TemporaryFile("w+") as output:
            done = subprocess.run(
                [*prefix, self._bin / program, *words],
                user=user,
                cwd=self._folder,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.PIPE if program == "psql" else output,
                text=True,
                check=False,
                start_new_session=True,  # Ctrl-C must not abort a start or a stop
            )
            output.seek(0)
            text = output.read().strip()
        if done.returncode:
            cause = (done.stderr or text)[-400:]
            raise LocalError(f"{program} failed with exit code {done.returncode}: {cause}")
        return text

    def start(self, name: str, port: int) -> None:
        """Start a node."""
        options = f"-p {port} -c listen_addresses={HOST} -c unix_socket_directories={self._folder}"
        options += "".join(f" -c {each}" for each in self._settings)
        log = str(self._folder / f"{name}.log")
        self.run("pg_ctl", "-w", "-D", name, "-l", log, "-o", options, "start")

    def stop(self, name: str) -> None:
        """Stop a node."""
        with shielded():
            self.run("pg_ctl", "-D", name, "-m", "immediate", "stop")

    def pid(self, name: str) -> int:
        """The process id of a running node's postmaster, the parent of all its processes."""
        return int((self._folder / name / "postmaster.pid").read_text("utf-8").split()[0])

    def port(self, name: str) -> int:
        """The port of a running node."""
        return int((self._folder / name / "postmaster.pid").read_text("utf-8").splitlines()[3])

    def query(self, port: int, text: str) -> str:
        """Run statements on a node. Returns a line for each row."""
        return self.run("psql", "-qAtX", "-v", "ON_ERROR_STOP=1", "-c", text, self.address(port))

    def address(self, port: int) -> str:
        """The connection string of a node."""
        user = self._user or "postgres"
        return f"host={HOST} port={port} user={user} dbname=postgres"

    @contextmanager
    def group(self, name: str, standbys: tuple[str, ...], schema: str) -> Iterator[str]:
        """Run a primary and its `standbys`. If there are standbys, each commit waits for any one of
        them. Yields the primary's connection string."""
        base = free_base(HOST, tuple(range(1 + len(standbys))))
        with ExitStack() as stack:
            self.run("initdb", "-A", "trust", "-U", self._user or "postgres", "-D", name)
            self._start_in(stack, name, base)
            self.query(base, schema)
            for port, standby in enumerate(standbys, base + 1):
                source = f"{self.address(base)} application_name={standby}"
                self.run("pg_basebackup", "-D", standby, "-R", "-c", "fast", "-d", source)
                self._start_in(stack, standby, port)
            if standbys:
                names = f"ANY 1 ({', '.join(standbys)})"
                self.query(base, f"ALTER SYSTEM SET synchronous_standby_names = '{names}'")
                self.query(base, "SELECT pg_reload_conf()")
            yield self.address(base)

    def _start_in(self, stack: ExitStack, name: str, port: int) -> None:
        with shielded():
            self.start(name, port)
            stack.callback(self.stop, name)


@contextmanager
def background(*command: str, **settings: str) -> Iterator[int]:
    """Run a process with `settings` added to its environment. Yields its process id."""
    with running(command, env=systems_under_test.environment() | settings) as process:
        yield process.pid


def wait_until_serving(port: int) -> None:
    """Wait until a baseline's app returns an item. Raises LocalError."""
    error = LocalError(f"the PostgreSQL baseline did not start within {START_S:g} s")
    wait_until(lambda: get_json(HOST, port, "/v1/items/1")[0] == HTTPStatus.OK, START_S, error)
