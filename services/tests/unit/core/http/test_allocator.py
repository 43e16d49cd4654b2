"""A worker's heap does not fragment."""

import platform
import socket
import subprocess
import sys
import tracemalloc

import pytest

from emporium.core.net.streams import RECEIVE_BYTES, FrameSocket
from tests.support.repository import SERVICES

pytestmark = pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="requires glibc")

PROGRAM = """
import ctypes, threading
from emporium.core.http.process.allocator import limit_fragmentation
{}
thread = threading.Thread(target=bytearray, args=[10_000])
thread.start()
thread.join()
bytearray(8_000_000)  # by default, freeing it moves smaller blocks into the heap
libc = ctypes.CDLL(None)
libc.malloc.restype = libc.sbrk.restype = ctypes.c_void_p
print("heap" if libc.malloc(2_000_000) < libc.sbrk(0) else "mapped")
libc.malloc_stats()
"""


@pytest.mark.parametrize(
    ("call", "expected"), [("", (2, "heap")), ("limit_fragmentation()", (1, "mapped"))]
)
def test_threads_share_one_arena_without_large_blocks(monkeypatch, call, expected):
    """Without the call, neither holds."""
    monkeypatch.setenv("MALLOC_ARENA_MAX", "8")
    command = [sys.executable, "-c", PROGRAM.format(call)]
    done = subprocess.run(command, cwd=SERVICES, capture_output=True, text=True, check=True)
    assert (done.stderr.count("Arena"), done.stdout.strip()) == expected


def test_a_short_message_is_received_without_a_large_block():
    """Shrinking such a block would leave the message in the middle of the heap's free space."""
    sender, connection = socket.socketpair()
    with sender, connection:
        receiver = FrameSocket(connection)
        receiver.start()
        received = []
        tracemalloc.start()
        try:
            for message in (b"first", b"2nd"):
                sender.send(message)
                received.append(receiver.receive())
            _, peak = tracemalloc.get_traced_memory()
        finally:
            tracemalloc.stop()
    assert received == [b"first", b"2nd"]
    assert peak < RECEIVE_BYTES
