"""The matrix of `tests/ways_in` for every way in but the staff form, which is a browser test."""

import json
import shutil
import subprocess

import pytest

from emporium.editions import OURS, find_edition
from emporium.roles.frontend.api.openapi.document import document
from emporium.testing import TemporaryStore
from tests.support.repository import SERVICES
from tests.support.tools import installed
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
        name if name in QUICK else pytest.param(name, marks=pytest.mark.full)
        for name in PYTHON_WAYS
    ],
)
def way(request, store, tmp_path_factory):
    """Each way in that needs only Python."""
    return PYTHON_WAYS[request.param](store, tmp_path_factory.mktemp("way"))


class TestPython(Matrix):
    """The clients, the commands and files."""


@pytest.mark.full
@pytest.mark.timeout(900)
class TestGo(Matrix):
    """A generated Go client."""

    @pytest.fixture(scope="class")
    @staticmethod
    def way(store, tmp_path_factory):
        """Generates and builds it."""
        return GoClient(store, tmp_path_factory.mktemp("go"))


@pytest.mark.full
class TestTypeScript(Matrix):
    """A generated TypeScript client."""

    @pytest.fixture(scope="class")
    @staticmethod
    def way(store, tmp_path_factory):
        """Generates and compiles it."""
        return TypeScriptClient(
            store, tmp_path_factory.mktemp("typescript"), installed("typescript")
        )


@pytest.mark.full
def test_a_typescript_backend_needs_no_casts_in_any_edition(tmp_path):
    for name in ("node_modules", "package.json"):
        (tmp_path / name).symlink_to(installed("typescript") / name)
    shutil.copy(SERVICES / "tests/typescript/usage.ts", tmp_path)
    apis = {
        name: {"root": f"{name}.json", "x-openapi-ts": {"output": f"{name}.d.ts"}} for name in OURS
    }
    for name in OURS:
        (tmp_path / f"{name}.json").write_text(json.dumps(document(find_edition(name))))
    (tmp_path / "redocly.yaml").write_text(json.dumps({"apis": apis}))
    subprocess.run(["npm", "run", "--silent", "check"], cwd=tmp_path, check=True)
