"""The plan of a store: its processes and their ports."""

import argparse
from pathlib import Path

import pytest

from emporium.cli import main as cli
from emporium.cli.up import arguments as up_arguments
from emporium.core.ops.config import settings
from emporium.core.ops.config.arguments import whole_number
from emporium.core.ops.files import JOURNAL
from emporium.local import layout
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, write_json
from emporium.local.launcher import Launcher
from emporium.local.layout import Endpoint, Plan
from emporium.local.lost_data import check_catalog


@pytest.fixture(autouse=True)
def _all_ports_are_free(monkeypatch):
    monkeypatch.setattr("emporium.local.ports.is_free", lambda _host, _port: True)


def arguments(*words: str) -> argparse.Namespace:
    """The parsed arguments of `emporium up WORDS`."""
    return cli.build_parser("up").parse_args(["up", *words])


def requested(folder: Path, *words: str) -> up_arguments.RequestedStore:
    """The store that `emporium up WORDS` asks for."""
    return up_arguments.requested_store(arguments(*words), StoreFolder(folder))


def ports_of(plan: Plan) -> dict[str, int]:
    """The public port of every process by its name."""
    return {endpoint.name: endpoint.port for endpoint in plan.endpoints}


def test_default_ports(tmp_path: Path) -> None:
    """The default store is 2 frontends, a cache, 3 catalog and 3 order replicas."""
    assert ports_of(requested(tmp_path).plan) == {
        "frontend-0": 8000,
        "frontend-1": 8010,
        "cache-0": 8031,
        "catalog-0": 8001,
        "catalog-1": 8002,
        "catalog-2": 8003,
        "order-0": 8011,
        "order-1": 8012,
        "order-2": 8013,
    }


def test_ports_never_collide() -> None:
    """Even the largest store uses every port once."""
    counts = {"frontend": 9, "cache": 1, "catalog": 5, "order": 5}
    ports = layout.port_offsets(counts)
    assert len(ports) == len(set(ports)) == 3 * 20


def test_internal_and_health_port() -> None:
    """The internal port is the public one + 1000, the health port + 2000."""
    assert Endpoint("catalog", 0, "127.0.0.1", 8001).ports == (8001, 9001, 10001)


def test_cache_modes(tmp_path: Path) -> None:
    """A cache process runs in cache mode server alone."""
    for mode, count in (("server", 1), ("frontend", 0), ("off", 0)):
        plan = requested(tmp_path, "--cache", mode).plan
        assert len(plan.of("cache")) == count
        assert plan.cache_mode == mode


def test_seed_000(tmp_path: Path) -> None:
    """The first seed's config keeps its ports; each pair gets a third voter beside it."""
    plan = requested(tmp_path, "--like", "000").plan
    assert ports_of(plan) == {
        "frontend-0": 8000,
        "cache-0": 8005,
        "catalog-0": 8001,
        "catalog-1": 8002,
        "catalog-2": 8006,
        "order-0": 8003,
        "order-1": 8004,
        "order-2": 8007,
    }
    assert plan.endpoint("catalog-2").note
    assert plan.endpoint("catalog-1").note == ""


def test_third_voter_takes_a_free_port() -> None:
    """A port that is taken in any of its three uses is skipped."""
    two = [Endpoint("catalog", n, "127.0.0.1", 8001 + n) for n in range(2)]
    endpoints = layout.with_third_voters(two, lambda _host, port: port not in (8003, 9004, 10005))
    assert endpoints[-1].port == 8006


def test_seed_001(tmp_path: Path) -> None:
    """The second seed has one process of each role, no cache, and its own items."""
    found = requested(tmp_path, "--like", "001")
    assert ports_of(found.plan) == {"frontend-0": 8000, "catalog-0": 8001, "order-0": 8002}
    assert found.plan.cache_mode == "off"
    assert found.items.startswith("init,1,1000,10,distributed systems,")


@pytest.mark.parametrize(
    ("design", "edition", "ports", "copies"),
    [
        ("002", "stocks", (30001, 10001, 20001, 20002, 20003), "1024"),
        ("003", "toys", (8080, 8081, 8082, 8083, 8084), "5"),
        ("004", "toys", (8001, 8002, 8003, 8004, 8005), "1024"),
    ],
)
def test_seeds_002_to_004(
    design: str, edition: str, ports: tuple[int, ...], copies: str, tmp_path: Path
) -> None:
    """One frontend, one catalog, three orders; copies in the frontend; the seed's dialect."""
    found = requested(tmp_path, "--like", design)
    plan = found.plan
    assert (plan.edition, plan.cache_mode) == (edition, "frontend")
    assert plan.counts() == {"frontend": 1, "cache": 0, "catalog": 1, "order": 3}
    assert tuple(endpoint.port for endpoint in plan.endpoints) == ports
    assert plan.modes() == {"catalog": "primary-backup", "order": "leader"}
    assert dict(plan.settings).items() >= {"DIALECT": design, "CACHE_ITEMS": copies}.items()
    assert any(copies in note for note in found.notes) is (copies == "1024")
    raft = requested(tmp_path, "--like", design, "--mode", "order=raft").plan
    assert raft.modes()["order"] == "raft"


def test_an_edition_without_a_seed(tmp_path: Path) -> None:
    """The usual processes; a cache that is smaller than the catalogue, unless it is asked for."""
    found = requested(tmp_path, "--edition", "stocks")
    assert found.plan.counts() == {"frontend": 2, "cache": 0, "catalog": 3, "order": 3}
    assert (dict(found.plan.settings)["CACHE_ITEMS"], found.notes) == ("5", ())
    larger = requested(tmp_path, "--edition", "stocks", "--cache-items", "12", "--dialect", "002")
    assert dict(larger.plan.settings).items() >= {("DIALECT", "002"), ("CACHE_ITEMS", "12")}
    assert "12" in larger.notes[0]
    with pytest.raises(LocalError, match="'003'"):
        requested(tmp_path, "--edition", "stocks", "--dialect", "003")
    with pytest.raises(LocalError, match="'003'"):
        requested(tmp_path, "--edition", "stocks", "--like", "003")


def test_the_dialect_stays_with_the_data(tmp_path: Path) -> None:
    """`up` goes on in it."""
    folder = StoreFolder(tmp_path)
    up_arguments.record_store(folder, requested(tmp_path, "--like", "003"))
    (folder.replica("catalog-0") / "journal").mkdir(parents=True)
    assert dict(requested(tmp_path).plan.settings)["DIALECT"] == "003"


@pytest.mark.parametrize(
    "words", ["000", "001", "001 --catalog 3", "004", "004 --order 5", "004 --dialect course"]
)
def test_the_design_stays_with_the_data(words: str, tmp_path: Path) -> None:
    """`up` goes on with its processes, ports and cache; what the data has wins over the design."""
    folder = StoreFolder(tmp_path)
    first = requested(tmp_path, "--like", *words.split())
    up_arguments.record_store(folder, first)
    (folder.replica("catalog-0") / "journal").mkdir(parents=True)
    second = requested(tmp_path)
    assert (second.plan, second.items) == (first.plan, "")
    with pytest.raises(LocalError, match="edition stocks"):
        requested(tmp_path, "--edition", "stocks")


def test_a_design_isnt_run_on_the_data_of_another(tmp_path: Path) -> None:
    """It would have the other's items. The way out is another folder, not another size."""
    folder = StoreFolder(tmp_path)
    up_arguments.record_store(folder, requested(tmp_path, "--like", "004"))
    (folder.replica("catalog-0") / "journal").mkdir(parents=True)
    assert requested(tmp_path, "--like", "004").existing
    with pytest.raises(LocalError, match=r" 004.* 003"):
        requested(tmp_path, "--like", "003")
    with pytest.raises(LocalError, match="edition toys") as refused:
        requested(tmp_path, "--edition", "bookstore", "--catalog", "3")
    assert "group" not in refused.value.hint


def test_a_table_of_items_that_doesnt_exist_is_made(tmp_path: Path) -> None:
    """With the edition's items, and it is said."""
    table = tmp_path / "toys_db.csv"
    found = requested(tmp_path, "--edition", "toys", "--items", str(table))
    assert str(table) in found.notes[0]
    assert not table.exists()  # `up` can still fail
    up_arguments.create_missing_table(found)
    assert table.read_text().startswith("name,price,stock\nTux,25.99,100\n")
    assert found.items.startswith("init,Tux,100,25.99,toys,Tux\n")
    assert requested(tmp_path, "--edition", "toys", "--items", str(table)).items == found.items
    with pytest.raises(LocalError, match="No such file"):
        requested(tmp_path, "--items", str(tmp_path / "books.csv"))


def test_a_store_keeps_the_mode_that_its_preset_had(tmp_path: Path) -> None:
    """Earlier releases formed this preset's order group in mode `raft`."""
    store = {"edition": "toys", "like": "raft-toy-store", "catalog": 1, "order": 3}
    folder = StoreFolder(tmp_path)
    folder.replica("order-0").mkdir(parents=True)
    (folder.replica("order-0") / JOURNAL).touch()
    write_json(folder.store_file, store | {"order_mode": "raft"})
    assert requested(tmp_path, "--like", "raft-toy-store").plan.modes()["order"] == "raft"


def test_like_with_numbers(tmp_path: Path) -> None:
    """Numbers beside --like move the store to the usual ports and keep the items."""
    found = requested(tmp_path, "--like", "001", "--catalog", "3")
    assert found.plan.counts() == {"frontend": 1, "cache": 0, "catalog": 3, "order": 1}
    assert found.items


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("catalog,127.0.0.1:8001\nnonsense\n", "config:2"),
        ("frontend,127.0.0.1:8000\ncatalog,10.1.2.3:8001\norder,127.0.0.1:8002\n", "config:2"),
        ("frontend,127.0.0.1:8000\ncatalog,127.0.0.1:8001\n", "config: .*order"),
        ("frontend,127.0.0.1:8000\ncatalog,127.0.0.1:9000\norder,127.0.0.1:8002\n", "config:2"),
        ("frontend,127.0.0.1:8000\ncatalog,127.0.0.1:65000\norder,127.0.0.1:8002\n", "config:2"),
    ],
)
def test_bad_config(tmp_path: Path, text: str, error: str) -> None:
    """A bad line in a config file is named with its number."""
    config = tmp_path / "config"
    config.write_text(text)
    with pytest.raises(LocalError, match=error):
        requested(tmp_path / "data", "--config", str(config))


def test_bad_items(tmp_path: Path) -> None:
    """A bad line in an items file is named with its number, a missing file by its name."""
    items = tmp_path / "items"
    items.write_text("init,1,3,10,topic,title\n\ninit,2,many,10,topic,title\n")
    with pytest.raises(LocalError, match="items:3"):
        requested(tmp_path / "data", "--items", str(items))
    with pytest.raises(LocalError, match="nowhere: No such file"):
        requested(tmp_path / "data", "--config", "nowhere")


def test_numbers_of_replicas(tmp_path: Path) -> None:
    """Four replicas are refused; two get a third voter."""
    with pytest.raises(LocalError, match="--catalog 4"):
        requested(tmp_path, "--catalog", "4")
    assert requested(tmp_path, "--order", "2").plan.endpoint("order-2").port == 8013


def old_data(folder: StoreFolder, edition: str = "bookstore", catalog: int = 3) -> None:
    """Make a folder with the data of a store."""
    folder.make()
    journal = folder.replica("catalog-0") / "journal"
    journal.parent.mkdir()
    journal.write_text("")
    write_json(
        folder.store_file,
        {"edition": edition, "catalog": catalog, "order": 3, "made": "2026-01-01"},
    )


def test_old_data(tmp_path: Path) -> None:
    """`up` goes on from old data and reports it; other numbers of replicas are refused."""
    folder = StoreFolder(tmp_path)
    old_data(folder, catalog=5)
    found = up_arguments.requested_store(arguments(), folder)
    assert found.plan.counts()["catalog"] == 5
    assert "2026-01-01" in up_arguments.record_store(folder, found)[0]
    with pytest.raises(LocalError, match=r"catalog 5.*catalog 3"):
        up_arguments.requested_store(arguments("--catalog", "3"), folder)


def test_old_data_without_store_file(tmp_path: Path) -> None:
    """Data without a store.json is refused."""
    folder = StoreFolder(tmp_path)
    old_data(folder)
    folder.store_file.unlink()
    with pytest.raises(LocalError, match=r"store\.json"):
        up_arguments.requested_store(arguments(), folder)


def test_plan_survives_the_run_file(tmp_path: Path) -> None:
    """A plan read back from JSON is the same plan."""
    plan = requested(tmp_path, "--heartbeat-ms", "100", "--faults").plan
    assert Plan.from_json(plan.to_json()) == plan


def test_environment_is_accepted_by_the_roles(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The settings of a role accept each process's environment, and inherited settings aren't in
    it."""
    monkeypatch.setenv("EMPORIUM_NONSENSE", "1")
    folder = StoreFolder(tmp_path)
    folder.make()
    folder.make_secrets()
    plan = requested(tmp_path, "--heartbeat-ms", "100", "--faults").plan
    launcher = Launcher(folder, plan)
    for endpoint in plan.endpoints:
        read = settings.read(launcher.environment(endpoint))
        assert (read.role, read.replica, read.port) == (
            endpoint.role,
            endpoint.replica,
            endpoint.port,
        )
        assert read.heartbeat_interval_ms == 100
        assert read.faults
        assert read.internal("catalog")[0].port == 9001


@pytest.mark.parametrize("text", ["٣", "3.0", "", " 3", "1_0", "+3", "x", "9" * 30])
def test_a_number_of_the_command_line_has_plain_digits(text: str) -> None:
    """As in files and requests, a number has plain digits and is in range."""
    with pytest.raises(argparse.ArgumentTypeError, match="1 to 100"):
        whole_number(1, 100)(text)
    assert whole_number(-5, 5)("-3") == -3


def test_a_first_start_that_was_killed_can_be_repeated(tmp_path):
    """An order replica can create its journal before any catalog replica does."""
    folder = StoreFolder(tmp_path)
    folder.make()
    up_arguments.record_store(folder, requested(tmp_path))
    folder.replica("order-0").mkdir()
    (folder.replica("order-0") / "journal.sqlite").touch()
    check_catalog(folder, stopped=True)
    folder.formed_file.touch()
    with pytest.raises(LocalError):
        check_catalog(folder, stopped=True)
