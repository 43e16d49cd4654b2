"""Measures the IOPS and sync latency of the current directory's disk.

The arguments are the number of requests, followed by the directions (`write`, `read`).
"""

import json
import mmap
import os
import sys
import tempfile
import timeit
from collections.abc import Sequence
from functools import partial

SYNCS = 20


def measure(requests: int, directions: Sequence[str]) -> dict[str, float]:
    """Measure the IOPS in each direction, bypassing the page cache, and the fastest sync in ms."""
    found = {}
    with tempfile.NamedTemporaryFile(dir=".") as file, mmap.mmap(-1, mmap.PAGESIZE) as aligned:
        direct = os.open(file.name, os.O_RDWR | os.O_DIRECT)
        for direction in directions:
            request = partial(
                os.preadv if direction == "read" else os.pwritev, direct, [aligned], 0
            )
            found[f"{direction}_iops"] = requests / timeit.timeit(request, number=requests)
        syncs = timeit.repeat(partial(os.fdatasync, direct), number=1, repeat=SYNCS)
        os.close(direct)
    return found | {"sync_ms": 1000 * min(syncs)}


if __name__ == "__main__":
    json.dump(measure(int(sys.argv[1]), sys.argv[2:]), sys.stdout)
