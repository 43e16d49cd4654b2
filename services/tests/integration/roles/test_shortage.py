"""At a limit of the system a process stops accepting for a while and goes on."""

import contextlib
import os
import resource
import socket
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from emporium.core.ops import descriptors
from emporium.core.ops.errors import FatalError
from tests.integration.roles.test_serve import Served, served
from tests.support.sampling import sampled
from tests.support.waiting import eventually

FILES = 256
RECEIVE_BYTES = 2_048
LARGE_RESPONSE = b"GET /big?200000 HTTP/1.1\r\nHost: a\r\n\r\n"
"""Asks for more than the kernel buffers. Much larger responses would exceed `UNSENT_BYTES`, and
their connections would be closed before the descriptors run out."""


@contextlib.contextmanager
def strangers(port: int, count: int, words: bytes) -> Iterator[list[socket.socket]]:
    """Connections that say this much and then nothing."""
    made: list[socket.socket] = []
    try:
        for _ in range(count):
            made.append(socket.socket(socket.AF_INET, socket.SOCK_STREAM))
            made[-1].setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BYTES)
            made[-1].settimeout(10)
            made[-1].connect(("127.0.0.1", port))
            with contextlib.suppress(OSError):  # it may have been ended already
                made[-1].send(words)
        yield made
    finally:
        for each in made:
            each.close()


@contextlib.contextmanager
def few(folder: Path, role: str, files: int, **environ: str) -> Iterator[Served]:
    """A role that can't raise its limit of open files."""
    prelude = f'ulimit -n {files}; exec "$0" "$@"'
    with served(folder, role, through=("/bin/sh", "-c", prelude), **environ) as started:
        yield started


@pytest.mark.parametrize("words", sampled([b"", b"GET / HTTP/1.1\r\n"]))
def test_more_connections_than_descriptors_end_nobody(tmp_path: Path, words: bytes) -> None:
    """Whoever comes later is answered, since the connection that is silent for the longest goes."""
    with few(tmp_path, "catalog", FILES) as role:
        pid = role.worker()
        with strangers(role.port, FILES + 100, words):
            assert role.get("/pid") == str(pid)
        assert role.get("/pid") == str(pid)
        assert role.process.poll() is None


@pytest.mark.full
@pytest.mark.parametrize("words", sampled([LARGE_RESPONSE, b"X\r\n\r\n"]))
def test_who_takes_no_answer_keeps_nobody_out(tmp_path: Path, words: bytes) -> None:
    """Neither while the answer waits for it, nor while its connection closes: the one that has
    been behind for the longest goes."""
    forever = {"STUB_TAKING_MS": "600000", "STUB_CLOSING_MS": "600000"}
    with few(tmp_path, "catalog", FILES, **forever) as role:
        pid = role.worker()
        with strangers(role.port, FILES + 100, words):
            for _ in range(3):
                with contextlib.closing(role.connect()) as connection:
                    connection.request("GET", "/pid")
                    assert connection.getresponse().read() == str(pid).encode()
        assert role.process.poll() is None


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_without_any_descriptor_a_process_rests_and_goes_on(tmp_path: Path) -> None:
    """All are taken by what the process itself has opened: nobody is accepted until some are
    given back, and the process is still there."""
    with few(tmp_path, "catalog", FILES) as role:
        pid = role.worker()
        role.get("/hoard")
        opened = Path(f"/proc/{pid}/fd")
        eventually(lambda: len(list(opened.iterdir())) == FILES, "all are taken")
        with strangers(role.port, 3, b"GET /pid HTTP/1.1\r\nHost: a\r\n\r\n") as waiting:
            eventually(lambda: role.logged("temporarily unable to accept connections"), "a line")
            assert role.process.poll() is None
            (tmp_path / "give-back").touch()
            for each in waiting:
                each.settimeout(10)
                assert each.recv(12) == b"HTTP/1.1 200"
        assert role.get("/pid") == str(pid)


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_the_soft_limit_is_raised(tmp_path: Path) -> None:
    """As far as the hard one allows and as is useful."""
    with served(
        tmp_path, "catalog", through=("/bin/sh", "-c", f'ulimit -Sn {FILES}; exec "$0" "$@"')
    ) as role:
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        row = next(
            line
            for line in Path(f"/proc/{role.worker()}/limits").read_text().splitlines()
            if line.startswith("Max open files")
        )
        assert int(row.split()[3]) == min(hard, descriptors.USEFUL)


@pytest.mark.parametrize(("files", "threads"), [(100, "4"), (FILES, "200")])
def test_a_limit_that_is_too_low_is_refused(tmp_path: Path, files: int, threads: str) -> None:
    """With the limit, its value and what is needed."""
    prelude = f'ulimit -n {files}; exec "$0" "$@"'
    through = ("/bin/sh", "-c", prelude)
    with served(tmp_path, "catalog", through=through, EMPORIUM_THREADS=threads) as role:
        assert role.wait() == FatalError.exit_code
        assert role.logged("ulimit -n") and role.logged(f" {files}")


def test_shares_stay_below_the_limit() -> None:
    """Whatever the limit is, what is reserved stays."""
    for limit in (
        descriptors.LEAST,
        FILES,
        512,
        1024,
        descriptors.USEFUL,
        os.sysconf("SC_OPEN_MAX"),
    ):
        found = descriptors.shares(limit)
        total = found.public + found.streams + found.strangers + found.health
        assert total <= limit - descriptors.RESERVED
        assert found.public >= 40
    assert descriptors.shares(1024).public > 500
    assert descriptors.shares(descriptors.USEFUL).public == descriptors.MOST_PUBLIC
