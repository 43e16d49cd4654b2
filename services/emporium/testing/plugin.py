"""The pytest plugin. Every pytest run loads it, so the store is imported only on first use."""

from __future__ import annotations  # pytest 8.4 evaluates the annotations of a fixture

from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from emporium.testing import TemporaryStore


@pytest.fixture
def emporium_store() -> Iterator[TemporaryStore]:
    """A pytest fixture that gives each test a new `emporium.testing.TemporaryStore`."""
    from emporium.testing import TemporaryStore  # noqa: PLC0415

    with TemporaryStore() as store:
        yield store
