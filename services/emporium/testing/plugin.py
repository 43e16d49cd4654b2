"""The pytest plugin. Every pytest run loads it, so the store is imported only on first use."""

from __future__ import annotations  # pytest 8.4 evaluates the annotations of a fixture

from collections.abc import Iterator

import pytest

from emporium import testing  # pytest reads every name of a plugin, which would resolve a lazy one


@pytest.fixture
def emporium_store() -> Iterator[testing.TemporaryStore]:
    """A pytest fixture that gives each test a new `emporium.testing.TemporaryStore`."""
    with testing.TemporaryStore() as store:
        yield store
