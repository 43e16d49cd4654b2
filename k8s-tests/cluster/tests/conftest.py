"""Makes the tool importable, and provides clusters that don't affect a real one."""

import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from emporium_cluster import cgroups, orphans
from emporium_cluster.layout import Layout


@pytest.fixture
def layout(tmp_path: Path) -> Layout:
    """A cluster that doesn't exist, with its folder among the test's."""
    return Layout("test", tmp_path / "test")


@pytest.fixture
def halfway() -> Iterator[Layout]:
    """A cluster that a test starts; it doesn't exist before and after the test."""
    layout = Layout.chosen("halfway")
    found = cgroups.machine_cgroups()
    orphans.delete(layout, found)
    yield layout
    orphans.delete(layout, found)
