"""Fixtures for the HTTP tests of several packages."""

from collections.abc import Iterator

import pytest

from tests.support.in_memory.frontend import PATIENT_MS, Frontend, make_frontend


@pytest.fixture
def shop(request: pytest.FixtureRequest) -> Iterator[Frontend]:
    """A frontend without copies."""
    frontend = make_frontend(timeout_ms=getattr(request, "param", PATIENT_MS))
    yield frontend
    frontend.cluster.close()
