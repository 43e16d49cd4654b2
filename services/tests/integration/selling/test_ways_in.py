"""The matrix of `tests/ways_in` for every way in but the staff form, which is a browser test."""

import os
from pathlib import Path

import pytest

from emporium.testing import TemporaryStore
from tests.ways_in import python_ways
from tests.ways_in.generated_clients import GoClient, TypeScriptClient
from tests.ways_in.matrix import Matrix, prepare

PYTHON_WAYS = {
    "client": lambda store, _: python_ways.BlockingClient(store),
    "asyncio": lambda store, _: python_ways.AsyncioClient(store),
    "commands": python_ways.Commands,
    "file": lambda *given: python_ways.File(*given, {}),
    "file_with_labels": lambda *given: python_ways.File(*given, python_ways.LABELS),
    "file_with_ticket_labels": lambda *given: python_ways.File(*given, python_ways.TICKET_LABELS),
}
QUICK = ("client", "commands", "file_with_ticket_labels")
"""`make test` omits the others, which share most of their code with these."""


@pytest.fixture(scope="module")
def store():
    """One shop for all ways in."""
    with TemporaryStore() as started:
        prepare(started.client)
        yield started


@pytest.fixture
def manager(store):
    """Prepares and reads the items."""
    return store.client


@pytest.fixture(
    scope="class",
    params=[
        name if name in QUICK else pytest.param(name, marks=pytest.mark.slow)
        for name in PYTHON_WAYS
    ],
)
def way(request, store, tmp_path_factory):
    """Each way in that needs only Python."""
    return PYTHON_WAYS[request.param](store, tmp_path_factory.mktemp("way"))


class TestPython(Matrix):
    """The clients, the commands and files."""


@pytest.mark.slow
@pytest.mark.skipif("GO_CLIENT" not in os.environ, reason="not run: requires `make test-go`")
class TestGo(Matrix):
    """A generated Go client."""

    @pytest.fixture(scope="class")
    @staticmethod
    def way(store, tmp_path_factory):
        """Generates and builds it."""
        return GoClient(store, tmp_path_factory.mktemp("go"))


@pytest.mark.slow
@pytest.mark.skipif(
    "TYPESCRIPT_TOOLS" not in os.environ, reason="not run: requires `make test-typescript`"
)
class TestTypeScript(Matrix):
    """A generated TypeScript client."""

    @pytest.fixture(scope="class")
    @staticmethod
    def way(store, tmp_path_factory):
        """Generates and compiles it."""
        installed = Path(os.environ["TYPESCRIPT_TOOLS"])
        return TypeScriptClient(store, tmp_path_factory.mktemp("typescript"), installed)
