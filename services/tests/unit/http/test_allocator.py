"""The threads of a worker share their free memory."""

import platform
import subprocess
import sys

import pytest

PROGRAM = """
import ctypes, threading
from emporium.http._process.allocator import share_one_arena
{}
thread = threading.Thread(target=bytearray, args=[10_000])
thread.start()
thread.join()
ctypes.CDLL(None).malloc_stats()
"""


@pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="requires glibc")
@pytest.mark.parametrize(("call", "arenas"), [("", 2), ("share_one_arena()", 1)])
def test_a_thread_gets_no_arena_of_its_own(monkeypatch, call, arenas):
    """Without the call, it does."""
    monkeypatch.setenv("MALLOC_ARENA_MAX", "8")
    command = [sys.executable, "-c", PROGRAM.format(call)]
    assert subprocess.run(command, capture_output=True, check=True).stderr.count(b"Arena") == arenas
