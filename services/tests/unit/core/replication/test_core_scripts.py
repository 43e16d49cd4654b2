"""Runs the core against the scenario files in `scripts/`. `REWRITE=1` writes the actual traces into
the files; review the diff afterwards."""

import os
from pathlib import Path

import pytest

from tests.support.in_memory.core_script import played

FILES = sorted(Path(__file__).parent.glob("scripts/*.txt"))


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_the_core_produces_the_expected_trace_for_each_script(path: Path) -> None:
    text = path.read_text(encoding="utf-8")
    trace = played(text)
    if os.environ.get("REWRITE"):
        path.write_text(trace, encoding="utf-8")
    else:
        assert trace == text
