"""What `up` remembers, reports and refuses from one run to the next. No process is started."""

import io
import re
import shutil
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import pytest

from emporium.admin.archive import source, starting, survey
from emporium.admin.backup import store_backup
from emporium.admin.backup.object_store import open_target
from emporium.admin.backup.store_backup import portable_settings
from emporium.cli.commands.store import up as store
from emporium.cli.main import main
from emporium.core.ops.config import settings
from emporium.core.storage.restore import placed_backup
from emporium.local.event_file import add_event
from emporium.local.folder import StoreFolder, read_json, write_json
from emporium.local.launcher import Launcher
from emporium.local.modes import recorded
from emporium.roles.catalog.replica import archive_feed
from tests.support.archives import new_archive
from tests.support.in_memory.archived_shop import HOUR, START, Shop, restored
from tests.support.old_data import unpack
from tests.support.sampling import sampled

PRESCRIBED = [
    ("--acknowledge", "order_acknowledge", "recorded", "order-0"),
    ("--reads", "reads", "round", "catalog-0"),
    ("--clock-reset", "clock_reset", "manual", "catalog-0"),
    ("--cache", "cache_mode", "off", "frontend-0"),
    ("--heartbeat-ms", "heartbeat_interval_ms", 125, "order-0"),
    ("--failure-timeout-ms", "failure_timeout_ms", 3000, "frontend-0"),
    ("--request-timeout-ms", "request_timeout_ms", 9000, "frontend-0"),
    ("--lease-ms", "lease_ms", 150, "catalog-0"),
    ("--threads", "threads", 32, "frontend-0"),
    ("--restock", "restock_interval_ms", 0, "catalog-0"),
]
CONFIG = "frontend,127.0.0.1:7000\ncatalog,[::1]:7100\norder,127.0.0.1:7200\n"


@pytest.fixture
def data(tmp_path):
    """The data directory."""
    return tmp_path / "data"


@pytest.fixture
def up(data, monkeypatch, capsys):
    """Runs `up` until it would start the processes."""
    monkeypatch.setattr("emporium.local.ports.is_free", lambda *_: True)
    monkeypatch.setattr(Launcher, "check_ports", lambda *_: None)
    monkeypatch.setattr("emporium.local.lost_data.check_catalog", lambda *_, **__: None)

    def run(*words, root=data, code=0):
        found = SimpleNamespace()

        def start_all(launcher, **_):
            plan = found.plan = launcher.plan
            found.of = lambda name: settings.read(launcher.environment(plan.endpoint(name)))
            found.archive = found.of("catalog-0").archive
            (launcher.folder.replica("catalog-0") / "journal").mkdir(parents=True, exist_ok=True)
            add_event(launcher.folder.events_file, "start", "catalog-0")
            raise KeyboardInterrupt

        monkeypatch.setattr(Launcher, "start_all", start_all)
        status = main(["up", "--data", str(root), *map(str, words)])
        found.text = "".join(capsys.readouterr()).replace(str(data.parent), "")
        assert status == code, found.text
        return found

    server = SimpleNamespace(address="127.0.0.1:1", start=lambda: None, stop=lambda: None)
    monkeypatch.setattr(store, "ControlServer", lambda *_: server)
    return run


def edit(path, **changes):
    """Change some keys of a JSON file."""
    write_json(path, read_json(path) | changes)


@pytest.mark.parametrize(("option", "field", "value", "process"), sampled(PRESCRIBED, 3))
def test_a_setting_lasts_until_it_is_reset(up, monkeypatch, option, field, value, process):
    """The option or the variable sets it, and only a run that changes it reports the old value."""
    variable, default = settings.SETTINGS[field].variable, getattr(up().of(process), field)
    with monkeypatch.context() as patch:
        patch.setenv(variable, str(value))
        assert getattr(up().of(process), field) == value
        reset = up(option, "")
    assert getattr(reset.of(process), field) == default
    assert any(variable in line and str(value) in line for line in reset.text.splitlines())
    assert variable not in up().text
    up(option, value)
    assert getattr(up().of(process), field) == value


def test_options_of_one_run_are_reported_when_they_end(up, monkeypatch):
    """A variable never opens the fault routes."""
    up("--faults", "--store-delay-ms", 77, "--no-restart")
    second = up()
    assert all(word in second.text for word in ("FAULTS", "STORE_DELAY_MS", "--restart"))
    assert (second.plan.faults, second.of("order-0").store_delay_ms) == (False, 0)
    monkeypatch.setenv("EMPORIUM_FAULTS", "true")
    assert not up().plan.faults


def test_unused_variables_are_named_without_their_values(up, monkeypatch):
    """A value may be a secret."""
    for name in ("EMPORIUM_TOKEN", "EMPORIUM_SECRET_FILE"):
        monkeypatch.setenv(name, "hush")
        text = up().text
        assert name in text and "hush" not in text


@pytest.mark.parametrize(
    "words",
    ["--threads 1", "--lease-ms 900", "--restock-below 500", "--failure-timeout-ms 900"],
)
def test_an_invalid_value_changes_nothing(up, data, words):
    """The rules between settings count too, in every role."""
    up(*words.split(), code=2)
    assert not data.exists()
    up()
    before = (data / "settings.json").read_text()
    assert words.split()[0] in up("--currency", "$", *words.split(), code=2).text
    assert (data / "settings.json").read_text() == before


@pytest.mark.parametrize("last_run", [None, [], {"settings": 1}])
def test_an_unknown_last_run_warns_once_about_the_acknowledgement(up, data, last_run):
    """Earlier releases write no record of a run, and drop that of a later release."""
    assert "--acknowledge" not in up().text
    edit(data / "settings.json", last_run=last_run)
    assert "--acknowledge" in up().text
    assert "--acknowledge" not in up().text


@pytest.mark.parametrize("version", [8, 9])
def test_only_an_old_backup_leaves_the_options_unknown(up, data, monkeypatch, version):
    """Releases that write version 9 remember every option."""
    part = SimpleNamespace(version=version)
    sizes = {"catalog": 3, "order": 3}
    backup = store_backup.StoreBackup("shop", "2026-01-02", sizes, part, part, recorded({}), list)
    monkeypatch.setattr(
        store_backup, "_replace_groups", lambda *_, **__: (data / "restoring").touch()
    )
    store_backup.restore(StoreFolder(data), backup, {}, print)
    (data / "replicas/catalog-0/journal").mkdir(parents=True)
    text = up().text
    assert ("Warning" in text) == (version == 8)
    assert "from the backup of 2026-01-02" in text


def test_leaving_raft_mode_reports_the_lower_acknowledgement(up, data):
    """`restore --mode` changes the mode."""
    up("--mode", "raft")
    edit(data / "store.json", order_mode="leader")
    assert "--acknowledge recorded" in up().text


def test_ports_and_frontends_are_remembered(up, data, tmp_path):
    """They need no config file later, and follow the group sizes of `group add` and `restore`."""
    (config := tmp_path / "config").write_text(CONFIG)
    first = up("--config", config).plan
    config.unlink()
    assert up().plan == first
    edit(data / "store.json", order=3)
    up("--frontend", 2)
    assert [each.port for each in up().plan.endpoints] == [7000, 7001, 7100, 7200, 7201, 7202]
    up("--order", 5, code=1)
    edit(data / "store.json", order=1)
    assert up("--frontend", "").plan == first
    assert "7000" in up("--config", "", "--frontend", 3).text
    assert [each.port for each in up().plan.of("frontend")] == [8000, 8010, 8020]


def ports_of(run):
    """The public port of each process."""
    return {each.name: each.port for each in run.plan.endpoints}


def test_a_port_moves_all_ports_until_it_is_reset(up, data, monkeypatch):
    """The variable of a single service has no effect, and a backup omits the port."""
    monkeypatch.setenv("EMPORIUM_PORT", "6100")
    usual = ports_of(up())
    for port in (7100, 7200):
        moved = {name: each - 8000 + port for name, each in usual.items()}
        assert ports_of(up("--port", port)) == ports_of(up()) == moved
    assert not portable_settings(StoreFolder(data))
    assert ports_of(up("--port", "")) == usual


@pytest.mark.parametrize("preset", ["000", "002"])
def test_a_port_keeps_the_processes_of_a_preset(up, preset):
    """000 gets third voters, and the replicas of 002 are far below its frontend."""
    usual, moved = ports_of(up("--like", preset)), ports_of(up("--port", 7100))
    assert moved.keys() == usual.keys() and moved["frontend-0"] == 7100
    assert len({*moved.values()} & {*range(7100, 7200)}) == len(usual)


def test_a_port_overrides_only_the_ports_of_a_config(up, tmp_path):
    """A config that is passed later overrides the remembered port."""
    (config := tmp_path / "config").write_text(CONFIG)
    first = up("--config", config).plan
    for words in (("--port", 6100), (), ("--port", 6100, "--config", config)):
        addresses = [each.address for each in up(*words).plan.endpoints]
        assert addresses == ["127.0.0.1:6100", "[::1]:6101", "127.0.0.1:6111"]
    assert up("--config", config).plan == up().plan == first


def test_a_port_must_leave_room_for_all_processes(up, data, tmp_path):
    """A config may list more frontends than `--frontend` allows."""
    for port in (0, -1, 63456, "http"):
        assert "63455" in up("--port", port, code=2).text
    more = "".join(f"frontend,127.0.0.1:{7001 + n}\n" for n in range(9))
    (config := tmp_path / "config").write_text(CONFIG + more)
    assert "--port" in up("--port", 63455, "--config", config, code=1).text
    assert not data.exists()
    assert up("--port", 63455, "--frontend", 9).plan.endpoint("frontend-8").health_port == 65535


def test_a_backup_carries_only_chosen_settings_that_hold_on_any_machine(up, data, tmp_path):
    """The edition's cache size is not a choice."""
    (config := tmp_path / "config").write_text(CONFIG)
    local = (
        "--config",
        config,
        "--archive",
        new_archive(tmp_path / "archive"),
        "--https-offset",
        5,
        "--faults",
    )
    up("--edition", "stocks", "--acknowledge", "recorded", *local)
    assert portable_settings(StoreFolder(data)) == {"ORDER_ACKNOWLEDGE": "recorded"}


def test_journals_from_kubernetes_start_no_store(up, data):
    """Their pods may have voted and sold since."""
    up()
    edit(data / "store.json", pulled=True)
    up(code=1)


@pytest.fixture
def target(up, tmp_path):
    """The archive of the store in `data`."""
    return up("--archive", new_archive(tmp_path / "archive")).archive


@pytest.fixture
def reply(monkeypatch):
    """A function that types one line at a terminal."""

    def type_line(text):
        keyboard = io.StringIO(f"{text}\n")
        keyboard.isatty = lambda: not keyboard.tell()
        monkeypatch.setattr("sys.stdin", keyboard)

    return type_line


def test_a_copy_never_inherits_the_target(up, data, target):
    """Its original is still there."""
    copy = shutil.copytree(data, data.with_name("copy"))
    assert "--archive" in up(root=copy, code=2).text
    up("--archive", "", root=copy)
    assert up(root=copy).archive == ""
    assert up().archive == target


def test_a_copy_cannot_repeat_the_command_line_of_its_original(up, data, target, reply):
    """Not even at a terminal, where it can get a target of its own."""
    copy = shutil.copytree(data, data.with_name("copy"))
    reply("yes")
    up("--archive", target, root=copy, code=2)
    up("--archive", f"{target}-drill", root=copy)
    assert up(root=copy).archive == f"{target}-drill"


def test_a_moved_directory_starts_unattended(up, data, target):
    """It has another inode, as on another file system."""
    moved = shutil.copytree(data, data.with_name("moved"))
    shutil.rmtree(data)
    assert up(root=moved).archive == target


def test_a_store_with_data_needs_consent_only_for_a_new_directory(up, target, tmp_path):
    """Its own archive is merely unreachable."""
    up("--archive", tmp_path / "other", code=1)
    shutil.rmtree(target)
    assert up().archive == target


@pytest.fixture
def lost(tmp_path, monkeypatch):
    """The archive of a lost store with three ledger rows. Watching it takes no time."""
    monkeypatch.setattr(survey, "QUIET_S", 0)
    with open_target(str(tmp_path / "archive")) as objects:
        Shop().sell_and_archive(objects, 2)
    return objects.url


def restored_rows(data):
    """The number of ledger rows that the catalog starts with."""
    return placed_backup(data / "replicas/catalog-0", "catalog").ledger_length


@pytest.mark.parametrize("by_variable", [False, True])
def test_an_empty_store_is_restored_from_its_archive(up, data, lost, monkeypatch, by_variable):
    """The same command resumes an interrupted restore."""
    monkeypatch.setenv("EMPORIUM_ARCHIVE", lost * by_variable)
    words = () if by_variable else ("--archive", lost)
    with mock.patch.object(store_backup, "retire", side_effect=OSError):
        up(*words, code=1)
    assert up(*words).archive == lost
    assert restored_rows(data) == 3


@pytest.mark.parametrize("below", ["", "shop", "shops/gala"])
def test_an_unmounted_archive_starts_no_store(up, data, tmp_path, below):
    """The archive is the empty mount point, or lies below it."""
    (mount := tmp_path / "mount").mkdir()
    up("--archive", mount / below, code=1)
    assert not data.exists() and not list(mount.iterdir())


@pytest.mark.parametrize("place", ["data", "media/OTHER/data"])
def test_another_disk_does_not_prove_that_the_archive_is_new(up, tmp_path, place):
    """Not even if it has the data directory. A script gets the remedy, which works."""
    (tmp_path / "media/OTHER").mkdir(parents=True)
    archive, root = tmp_path / "media/BACKUP", tmp_path / place
    assert f"BACKUP/{survey.MOUNTED}" in up("--archive", archive, root=root, code=1).text
    assert not archive.exists() and not root.exists()
    archive.mkdir()
    (archive / survey.MOUNTED).touch()
    up("--archive", archive, root=root)


def test_a_new_archive_beside_the_data_needs_consent_too(up, data):
    """Their common volume may not be mounted."""
    up("--archive", data.with_name("archive"), code=1)
    assert not list(data.parent.iterdir())


@pytest.mark.parametrize("is_restored", [False, True])
def test_no_store_starts_beside_a_running_owner(up, data, tmp_path, run, monkeypatch, is_restored):
    """Its data directory is empty, or has every archived order."""
    shop = Shop()
    with open_target(str(tmp_path / "archive")) as objects:
        archiver = shop.sell_and_archive(objects)

        def idle(seconds):
            shop.now += 1000 * seconds
            archiver.sync()

        monkeypatch.setattr(starting, "sleep", idle)
        if is_restored:
            run("restore", objects.url, "--data", data)
        up("--archive", objects.url, code=1)
        assert archiver.sync() and shop.sells


@pytest.mark.parametrize("was_owner", [True, False])
def test_a_replaced_store_does_not_escape_to_a_new_archive(up, target, monkeypatch, was_owner):
    """A store that has only mistaken its archive may correct that."""
    outline = SimpleNamespace(
        group=("a" if was_owner else "c") * 32, rows=0, directory=Path(target)
    )
    monkeypatch.setattr(starting, "outline", lambda *_: outline)
    state = SimpleNamespace(has_sales=lambda *_: False)
    monkeypatch.setattr("emporium.admin.archive.local_store.replay_catalog", lambda *_: state)
    with open_target(target) as objects:
        Shop().sell_and_archive(objects)
    up("--archive", new_archive(Path(f"{target}-new")), code=int(was_owner))


def test_a_stopped_owner_claims_before_it_starts(up, target, monkeypatch):
    """Otherwise a store that starts at the same moment would not wait for it."""
    shop = Shop()
    shop.place = ""
    outline = SimpleNamespace(group=shop.group, rows=0, directory=Path(target))
    monkeypatch.setattr(starting, "outline", lambda *_: outline)
    with open_target(target) as objects:
        shop.sell_and_archive(objects).claimant.release()
        up()
        assert not survey.survey(objects).claim.stopped


def test_the_copy_of_an_interrupted_restore_is_removed(up, data):
    """It has the whole ledger."""
    up()
    (data / ".pulled-1").mkdir()
    (data / ".pulled-1/rows.sqlite").touch()
    up()
    assert not list(data.glob(".pulled-*"))


def test_the_advice_for_an_incomplete_history_works(up, data, lost, run, monkeypatch):
    """The restored store was lost again during its first copy."""
    monkeypatch.setattr(source, "OBJECT_CHARACTERS", 1)
    monkeypatch.setattr(archive_feed, "PAGE_ROWS", 1)
    with open_target(lost) as objects:
        assert not Shop("b", START + HOUR, restored(objects, data.parent)).archiver(objects).copy()
    advice = re.search(r"`emporium restore (\S+) --history ID", up("--archive", lost, code=1).text)
    run("restore", f"{data.parent}{advice[1]}", f"--history={'a' * 16}-1", "--data", data)
    up("--archive", lost)
    assert restored_rows(data) == 3


@pytest.mark.parametrize("below", ["", "shop", "shops/gala"])
def test_a_new_archive_is_confirmed_at_a_terminal(up, data, tmp_path, reply, below):
    """Nothing is created before that."""
    (disk := tmp_path / "disk2").mkdir()
    reply("no")
    up("--archive", disk / below, code=2)
    assert not data.exists() and not list(disk.iterdir())
    reply("yes")
    assert up("--archive", disk / below).archive == str(disk / below)


def test_an_archive_that_is_mounted_during_the_question_is_restored(up, data, lost, monkeypatch):
    """The reply is then out of date."""
    archive = data.parent / "media/BACKUP"
    keyboard = mock.Mock(readline=lambda: shutil.copytree(lost, archive) and "yes")
    monkeypatch.setattr("sys.stdin", keyboard)
    up("--archive", archive)
    assert restored_rows(data) == 3


@pytest.mark.parametrize("trace", ["store.json", "formed", "restoring"])
def test_a_directory_that_had_a_store_gets_no_new_archive(up, data, tmp_path, reply, trace):
    """Not beside it, and not at a terminal."""
    data.mkdir()
    write_json(data / trace, {"if_exists": True})
    reply("yes")
    up("--archive", tmp_path / "archive", code=1)
    assert list(tmp_path.iterdir()) == [data] and list(data.iterdir()) == [data / trace]


@pytest.mark.parametrize("keeps", [False, True])
def test_a_restored_store_needs_a_choice_of_archive(up, data, lost, run, keeps):
    """It is either the successor or a drill. The choice is remembered."""
    run("restore", lost, "--data", data)
    assert "--archive" in up(code=2).text
    up("--archive", lost * keeps)
    assert up().archive == lost * keeps


@pytest.mark.parametrize("archived", [False, True])
def test_a_backup_file_says_whether_its_store_had_an_archive(up, data, tmp_path, run, archived):
    """One that had none starts without a choice."""
    unpack("7f5e88bf-references", tmp_path)
    write_json(tmp_path / "store/settings.json", {"ARCHIVE": "s3://shop" * archived})
    run("backup", tmp_path / "file", "--data", tmp_path / "store")
    run("restore", tmp_path / "file", "--data", data)
    up(code=2 if archived else 0)


def test_a_shops_released_backup_needs_a_choice_of_archive(up, data, tmp_path, run):
    """It does not say whether its store had one."""
    unpack("7f5e88bf-references", tmp_path)
    run("restore", tmp_path / "backup", "--data", data)
    assert "--archive" in up(code=2).text
    up("--archive", "")
