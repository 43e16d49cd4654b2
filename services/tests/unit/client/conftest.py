"""Each test here that names `Client` runs a second time, with `AsyncClient` in its place."""

import pytest

from tests.support.either_client import KINDS, constructor


def pytest_generate_tests(metafunc):
    """A test of only the blocking client imports it under another name."""
    if "Client" in metafunc.function.__code__.co_names:
        metafunc.parametrize("either_client", KINDS, indirect=True)


@pytest.fixture(autouse=True)
def either_client(request, monkeypatch):
    """Replaces `Client` in the test's module."""
    for made in constructor(getattr(request, "param", KINDS[0])):
        monkeypatch.setattr(request.module, "Client", made, raising=False)
        yield
