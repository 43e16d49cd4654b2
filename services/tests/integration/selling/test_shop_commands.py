"""An operator's commands and faults against a small store of real processes."""

from collections.abc import Iterator

import pytest

from emporium import Client, Recorded, Unknown
from emporium.cli.main import main
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from tests.support.processes.up_process import Up, config_text
from tests.support.shared_store import repaired
from tests.support.waiting import eventually


@pytest.fixture(scope="module")
def shared(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Launcher]:
    """Two frontends and one replica in each group."""
    root = tmp_path_factory.mktemp("shop")
    (root / "config").write_text(config_text({"frontend": 2, "catalog": 1, "order": 1}))
    up = Up("--data", str(root / "data"), "--config", str(root / "config")).ready()
    launcher = Launcher.recorded(StoreFolder(root / "data"))
    assert launcher
    yield launcher
    up.close(list(launcher.keys().values()))
    for child in launcher.children.values():
        child.wait(10)


@pytest.fixture
def store(shared: Launcher) -> Launcher:
    """The shared store, with all its processes."""
    return repaired(shared)


def run(store: Launcher, *words: str) -> int:
    """The exit code of a command."""
    return main([*words, "--data", str(store.folder.root)])


@pytest.mark.full
def test_a_new_price_is_charged_and_shown(
    store: Launcher, capsys: pytest.CaptureFixture[str]
) -> None:
    """Amounts are in the currency's unit, and errors are sentences."""
    assert run(store, "price", "1", "25.5") == 0
    with Client(store.plan.endpoint("frontend-0").address) as client:
        assert isinstance(client.buy("1"), Recorded)
    assert run(store, "orders", "--last", "1") == 0
    assert capsys.readouterr().out.split().count("25.50") == 3
    assert run(store, "restock", "99", "1") == 1
    error = capsys.readouterr().err
    assert "99" in error
    assert "{" not in error
    for amount in ("1.999", "1.000", "1000001"):
        assert run(store, "price", "1", amount) == 2
    for amount in ("1,299", "-1"):
        with pytest.raises(SystemExit):
            run(store, "price", "1", amount)


def test_a_frontend_sells_nothing_after_its_kill_is_acknowledged(store: Launcher) -> None:
    """Another frontend is dead by then; commands fail over from it."""
    with Client(store.plan.endpoint("frontend-1").address, token=store.folder.token()) as client:

        def kill(name: str) -> object:
            fault = {"action": "kill", "target": name}
            response, _ = client.attempt("POST", "/v1/cluster/faults", body=fault)
            return response and response.body["done"]

        assert kill("frontend-0") is True
        assert store.state("frontend-0") == "dead"
        assert run(store, "restock", "1", "1") == run(store, "heal") == 0
        assert kill("frontend-1") is False
        assert isinstance(client.buy("1", deadline_s=0), Unknown)
        eventually(lambda: store.state("frontend-1") == "dead", "it is dead")
