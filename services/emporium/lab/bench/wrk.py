"""Runs the HTTP load generator wrk, and parses its result.

wrk needs far less CPU time per request than the Python generator, which matters when the load and
the measured system share a machine.
"""

import json
import secrets
import shutil
import subprocess
import tempfile
import time
from dataclasses import dataclass

from emporium.lab.bench.wrk_workloads import Workload
from emporium.local.errors import LocalError

PROGRAM = "wrk"
TIMEOUT_S = 30
"""wrk's request timeout. wrk omits responses that exceed it from its percentiles, so the default of
2 s would understate p99."""
_MARKER = "totals: "

# Lua code that precedes every workload's script. The script may update three counters. `completed`
# counts finished operations; if it is unset, each successful response counts as one operation.
# `expected_errors` counts error responses that are not failures. `follow_ups` counts pending
# requests that continue an operation, such as a hold's confirmation; `_PACING` does not delay them.
_PRELUDE = """
local key_prefix, key_count, worker, follow_ups = "", 0, nil, 0

function setup(thread) worker = thread end
function init(arguments) key_prefix = arguments[1] end

local function next_key()
  key_count = key_count + 1
  return string.format("%s-%08d", key_prefix, key_count)
end

function done(summary, latency)
  local errors = summary.errors
  print(string.format(
    'totals: {"duration_us": %d, "responses": %d, "error_responses": %d, "socket_errors": %d,'
      .. ' "p99_us": %d, "completed": %s}',
    summary.duration, summary.requests, errors.status - (worker:get("expected_errors") or 0),
    errors.connect + errors.read + errors.write + errors.timeout,
    latency:percentile(99), tostring(worker:get("completed") or "null")))
end
"""

# Enforces a fixed rate: each free connection claims the next scheduled start time and waits for it.
_PACING = """
local ffi = require("ffi")
ffi.cdef("int clock_gettime(int clock, long *time);")
local time, start_ms = ffi.new("long[2]"), nil

function delay()
  if follow_ups > 0 then
    follow_ups = follow_ups - 1
    return 0
  end
  ffi.C.clock_gettime(%d, time)
  local now_ms = tonumber(time[0]) * 1e3 + tonumber(time[1]) / 1e6
  start_ms = (start_ms or now_ms) + 1e3 / %d
  return math.max(0, start_ms - now_ms)
end
"""


@dataclass(frozen=True, slots=True)
class WrkResult:
    """The result of one wrk run. `completed` counts successful operations, and `failed` counts
    error responses and socket errors. `p99_ms` covers all responses."""

    seconds: float
    completed: int
    failed: int
    p99_ms: float

    @property
    def rate(self) -> float:
        """Successful operations per second."""
        return self.completed / self.seconds


def require() -> None:
    """Raise LocalError if wrk is not installed."""
    if not shutil.which(PROGRAM):
        raise LocalError(
            f"generating load requires {PROGRAM}",
            f"on Debian and Ubuntu: apt-get install {PROGRAM}",
        )


def run(
    address: str,
    workload: Workload,
    clients: int,
    seconds: int,
    scheme: str = "http",
    *,
    token: str = "",
    rate: int = 0,
) -> WrkResult:
    """Load `address` from one thread with `clients` connections. A `rate` limits the operations
    per second. Raises LocalError."""
    # Idempotency keys ascend within and across runs, which is the best case for a B-tree index.
    key_prefix = f"k{time.time_ns()}{secrets.token_hex(5)}"
    options = ("-t1", f"-c{clients}", f"-d{seconds}s", f"--timeout={TIMEOUT_S}s")
    url = f"{scheme}://{address}{workload.path}"
    with tempfile.NamedTemporaryFile("w", encoding="utf-8", suffix=".lua") as script:
        script.write(f"local bearer = {json.dumps(f'Bearer {token}') if token else 'nil'}\n")
        script.write(_PRELUDE + workload.script)
        if rate:
            script.write(_PACING % (time.CLOCK_MONOTONIC, rate))
        script.flush()
        try:
            done = subprocess.run(
                [PROGRAM, *options, "-s", script.name, url, "--", key_prefix],
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=seconds + TIMEOUT_S,
                check=False,
            )
        except subprocess.TimeoutExpired as error:
            raise LocalError(f"wrk did not finish within {error.timeout:g} s") from None
    return parse(done.stdout + done.stderr)


def parse(output: str) -> WrkResult:
    """Parse the totals line that `_PRELUDE` makes wrk print. Raises LocalError if it is missing."""
    line = next((each for each in output.splitlines() if each.startswith(_MARKER)), None)
    if line is None:
        raise LocalError(f"wrk failed: {output.strip()[-400:]}")
    totals = json.loads(line.removeprefix(_MARKER))
    successes = totals["responses"] - totals["error_responses"]
    return WrkResult(
        seconds=totals["duration_us"] / 1e6,
        completed=successes if totals["completed"] is None else totals["completed"],
        failed=totals["error_responses"] + totals["socket_errors"],
        p99_ms=totals["p99_us"] / 1000,
    )
