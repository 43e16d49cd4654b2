"""The core follows the scenario files. `REWRITE=1` writes its actual behaviour into them; review
the difference."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from tests.support.in_memory.core_script import played

FILES = sorted(Path(__file__).parent.glob("scripts/*.txt"))


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_core_follows_the_script(path: Path) -> None:
    """Every block of the file gives the trace below it."""
    text = path.read_text(encoding="utf-8")
    trace = played(text)
    if os.environ.get("REWRITE"):
        path.write_text(trace, encoding="utf-8")
    else:
        assert trace == text
