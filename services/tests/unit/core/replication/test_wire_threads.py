"""Several threads can decode a record type for the first time at once."""

import subprocess
import sys

# Evaluating the annotation starts a second decoder while msgspec is still analyzing `Outer`.
PROGRAM = """
import threading
from emporium.core.replication import wire

decoded = []

def decode():
    decoded.append(wire.decode('["Outer", ["Inner", 1]]').inner.value)

other = threading.Thread(target=decode)

def switch_threads():
    if other.ident is None:
        other.start()
        other.join(0.3)  # it may wait for this thread
    return int

class Inner(wire.Record):
    value: "switch_threads()"

class Outer(wire.Record):
    inner: Inner

decode()
other.join()
print(decoded)
"""


def test_two_threads_can_decode_a_new_record_type_concurrently(request):
    """Old msgspec versions crash the process here, which determines our minimum version."""
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM],
        cwd=request.config.rootpath / "services",
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode, done.stdout) == (0, "[1, 1]\n"), done.stderr
