"""The promises hold under faults, in many seeds; the same seed gives the same trace."""

import hashlib
import os
import subprocess
import sys
from collections import Counter

import pytest

from tests.simulation.command import ENOUGH_SEEDS, missing, run_many
from tests.simulation.run import run_seed
from tests.support.repository import SERVICES
from tests.support.sampling import sampled

SEEDS = [
    range(1, 6),
    *(range(first, first + ENOUGH_SEEDS) for first in range(6, 2000, ENOUGH_SEEDS)),
]
PRINT_DIGEST = (
    "import hashlib; from tests.simulation.run import run_seed;"
    " print(hashlib.sha256('\\n'.join(run_seed({seed}, tracing=True).trace).encode()).hexdigest())"
)


@pytest.mark.timeout(1800)
@pytest.mark.parametrize("seeds", sampled(SEEDS, full=2), ids=lambda seeds: f"from {seeds.start}")
def test_promises_hold_in_every_seed(seeds: range) -> None:
    """No seed breaks a promise, and every fault and transition of the summary happens."""
    counts: Counter[str] = Counter()
    failures = []
    for result in run_many(seeds):
        counts.update(result.counts)
        if result.failure:
            failures.append(f"seed {result.seed}: {result.failure}")
    assert not failures, "\n".join(failures)
    assert seeds != SEEDS[1] or not missing(counts)


@pytest.mark.full
@pytest.mark.parametrize("seed", sampled([3, 20]))
def test_a_seed_replays_its_trace(seed: int) -> None:
    """Bit by bit, in another process with other hash values too."""
    trace = "\n".join(run_seed(seed, tracing=True).trace)
    digest = hashlib.sha256(trace.encode()).hexdigest()
    for hash_seed in ("1", "2"):
        run = subprocess.run(
            [sys.executable, "-c", PRINT_DIGEST.format(seed=seed)],
            cwd=SERVICES,
            env={**os.environ, "PYTHONHASHSEED": hash_seed},
            capture_output=True,
            text=True,
            check=True,
            timeout=120,
        )
        assert run.stdout.strip() == digest
