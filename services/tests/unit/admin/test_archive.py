"""Archivers and restores, with a directory and, in the full suite, a real S3 server."""

import gzip
import re
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from unittest.mock import Mock

import pytest
from msgspec.structs import replace

from emporium.admin.archive import bases, layout, source
from emporium.admin.archive.source import NoLeader
from emporium.admin.archive.verify import verify_archive
from emporium.admin.backup.object_store import StorageError, open_target
from emporium.core.contracts.messages.events import ItemState
from emporium.core.contracts.messages.shop_requests import CreateItems, EditItems, ItemEdit
from emporium.local.errors import LocalError
from emporium.roles.catalog.replica import archive_feed
from tests.support.in_memory.archived_shop import (
    DAMAGE,
    HOUR,
    START,
    Shop,
    contents,
    damage,
    restored,
    unclaim,
)
from tests.support.processes import s3_server

A, B = "a" * 16 + "-1", "b" * 16 + "-1"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """SeaweedFS."""
    if not s3_server.available():
        pytest.skip("requires micromamba")
    with s3_server.s3_server(tmp_path_factory.mktemp("s3")) as running:
        yield running


@pytest.fixture(params=["directory", pytest.param("s3", marks=pytest.mark.full)])
def objects(request, tmp_path, monkeypatch):
    """An empty target."""
    target = str(tmp_path / "archive")
    if request.param == "s3":
        running = request.getfixturevalue("server")
        for name, value in running.environment.items():
            monkeypatch.setenv(name, value)
        target = f"s3://{running.bucket}/shop ü+%/{uuid.uuid4()}/"
    with open_target(target) as opened:
        yield opened


@pytest.fixture
def restore(objects, tmp_path_factory):
    """Restores the catalog."""
    return lambda *said, **choice: restored(objects, tmp_path_factory.mktemp("r"), *said, **choice)


@pytest.fixture
def small_objects(monkeypatch):
    """A few rows fill a page and an object."""
    monkeypatch.setattr(archive_feed, "PAGE_CHARACTERS", 400)
    monkeypatch.setattr(source, "OBJECT_CHARACTERS", 700)
    monkeypatch.setattr(bases, "OBJECT_CHARACTERS", 700)


def key(row, run="ledger"):
    """The object of history A that begins with this row."""
    return f"{A}/{run}/{row:012d}.jsonl.gz"


def everything(objects, history):
    """The contents of a history's objects."""
    found = layout.History(objects, history)
    runs = [found.ledger, *found.bases().values()]
    return [
        objects.get(f"{run.prefix}/{name}") for run in runs for name in objects.names(run.prefix)
    ]


def maintained(shop, objects):
    """Check, repair, take a base backup and prune, where due."""
    assert not shop.maintained(shop.archiver(objects)).problem


def faults(objects, **options):
    """What `verify --archive` finds wrong."""
    found = verify_archive(objects, print, **options)
    return [f"{each.name} {each.detail}" for each in found if not each.passed]


def as_of_0_3_0(objects):
    """That release has only the marker `latest`."""
    unclaim(objects)
    for history in layout.History.all(objects):
        (marker,) = history.markers()
        header = replace(layout.read_header(objects, marker), complete=None)
        objects.put(history.ledger.key(), layout.encode(header, ()))
        objects.delete([marker])


def test_any_time_can_be_restored(objects, restore):
    """Also a time inside an object, and one before the archive began."""
    shop, states = Shop(), {}
    archiver = shop.archiver(objects)
    for number, write in enumerate(
        (
            shop.sell,
            partial(shop.sell, hold_seconds=60),
            partial(shop.write, CreateItems("c", (ItemState("cap", "Cap", "", 9, 3, 0, True, 2),))),  # noqa: FBT003
            partial(shop.write, EditItems("e", (ItemEdit("ticket", price=1, restock=5),))),
        )
    ):
        write()
        states[shop.now] = contents(shop.state)
        if number % 2:
            assert archiver.sync()
    for time, state in states.items():
        assert contents(restore(until=time)) == contents(restore([], until=time + 999)) == state
    assert contents(restore()) == contents(shop.state)
    assert restore().ledger.find(f"key-{START + 1000}").orders == 1
    with pytest.raises(LocalError, match="2027-01-15T08:00:01"):
        restore(until=START - HOUR)


@pytest.mark.parametrize("row", [1, 4, 5])
@pytest.mark.parametrize("how", DAMAGE)
def test_a_bad_object_is_named(objects, restore, how, row):
    """The rows before it can still be restored, at the time that the error gives."""
    Shop().sell_and_archive(objects, 4)
    damage(objects, key(row), how)
    assert key(row) in faults(objects)[0]
    with pytest.raises(LocalError, match=key(row)) as caught:
        restore([])
    if row > 1:
        assert f"08:00:0{row - 2}.000Z" in caught.value.hint
        assert restore(said := [], until=START + (row - 2) * 1000).ledger.length == row - 1
        assert key(row) in str(said)


def test_a_lost_end_marker_is_reported_and_rewritten(objects, restore):
    """Without it, missing objects at the end would go unnoticed."""
    shop, history = Shop(), layout.History(objects, A)
    shop.sell_and_archive(objects, 3)
    objects.delete([key(4), *history.markers()])
    with pytest.raises(LocalError, match=f"{A}/markers"):
        restore([])
    assert restore(said := [], until=START + 2000).ledger.orders == 2
    assert f"{A}/markers" in str(said)
    assert shop.archiver(objects).sync()
    assert restore().ledger.orders == 3


def test_a_newer_format_is_neither_read_nor_overwritten(objects, restore):
    """It is not taken for corruption."""
    shop = Shop()
    shop.sell_and_archive(objects)
    objects.put(f"{A}/ledger/latest.jsonl.gz", gzip.compress(b'{"version":2}\n'))
    before = everything(objects, A)
    shop.sell()
    assert not shop.archiver(objects).sync()
    assert everything(objects, A) == before
    with pytest.raises(LocalError, match="version 2"):
        restore()


@pytest.mark.usefixtures("small_objects")
def test_an_object_never_ends_inside_a_write(objects):
    """Otherwise a restore could have half of an import."""
    shop = Shop()
    shop.sell(2)
    items = tuple(ItemState(f"i{n}", "t" * 190, "", 1, 1) for n in range(500))
    shop.write(CreateItems("batch", items))
    inside = range(5, shop.state.ledger.length + 1)
    shop.sell(12)
    assert shop.archiver(objects).sync()
    firsts = list(layout.History(objects, A).ledger.firsts())
    assert inside and len(firsts) > 2 and not set(firsts) & set(inside)


def test_concurrent_archivers_write_one_history(objects, restore):
    """Sales go on between their reads, so they compete with different objects."""
    shop, lock = Shop(), threading.Lock()
    read = shop.read

    def selling(query):
        with lock:
            shop.sell()
            return read(query)

    shop.read = selling
    with ThreadPoolExecutor(3) as pool:
        archivers = [shop.archiver(objects) for _ in range(3)]
        list(pool.map(lambda archiver: [archiver.sync() for _ in range(15)], archivers))
    shop.read = read
    assert shop.archiver(objects).sync()
    assert layout.History.all(objects) == [layout.History(objects, A)]
    assert contents(restore()) == contents(shop.state)


@pytest.mark.parametrize("applied", [False, True])
@pytest.mark.parametrize("method", ["create", "put"])
def test_the_archive_catches_up_after_a_failure(objects, restore, monkeypatch, method, applied):
    """The failed request may have taken effect. The catalog hears of it, without the location."""
    shop, real = Shop(), getattr(objects, method)
    archiver = shop.sell_and_archive(objects)

    def failing(*arguments):
        if applied:
            real(*arguments)
        raise StorageError("secret-bucket", "SlowDown")

    monkeypatch.setattr(objects, method, failing)
    shop.sell(3)
    assert not archiver.sync()
    assert "SlowDown" in shop.reports[-1].problem and "secret" not in shop.reports[-1].problem
    monkeypatch.setattr(objects, method, real)
    shop.sell()
    assert archiver.sync()
    assert (shop.reports[-1].after, shop.reports[-1].problem) == (6, "")
    assert contents(restore()) == contents(shop.state)


@pytest.mark.parametrize(("sales", "idle_ms"), [(1, 0), (0, HOUR)])
def test_an_emptied_target_is_filled_again(objects, restore, sales, idle_ms):
    """With the next sale, and even while nothing is sold."""
    shop = Shop()
    archiver = shop.sell_and_archive(objects, 2)
    layout.History(objects, A).delete()
    shop.sell(sales)
    shop.now += idle_ms
    assert archiver.sync()
    assert contents(restore()) == contents(shop.state)


def test_a_restored_store_succeeds_its_source(objects, restore):
    """An earlier time is still restored from the source."""
    shop = Shop()
    shop.sell_and_archive(objects, 3)
    successor = Shop("b", START + HOUR, restore())
    successor.sell_and_archive(objects)
    assert contents(restore()) == contents(successor.state)
    assert contents(restore(said := [], until=START + HOUR - 1)) == contents(shop.state)
    assert B in str(said)


@pytest.mark.usefixtures("small_objects")
def test_an_unfinished_first_copy_is_not_taken_for_the_store(objects, restore):
    """It looks like a valid, much shorter ledger."""
    shop = Shop()
    shop.sell(20)
    assert not shop.archiver(objects).copy()
    with pytest.raises(LocalError, match=A):
        restore()
    with pytest.raises(LocalError, match=A):
        restore([], history=A)
    assert restore(said := [], history=A, until=START + 1000).ledger.orders == 1
    assert said


@pytest.mark.usefixtures("small_objects")
def test_retention_bounds_the_objects_and_loses_no_row(objects, restore):
    """An interrupted base backup is resumed, and a bad one is named and read around."""
    shop, history = Shop(), layout.History(objects, A)
    for _ in range(6):
        archiver = shop.sell_and_archive(objects, 4)
        shop.now += 24 * HOUR
        next(archiver.maintain())
        maintained(shop, objects)
    assert not faults(objects, every_object=True)
    assert list(history.bases()) == [17, 21, 25]
    assert list(history.ledger.firsts()) == list(range(17, 26))
    assert restore(until=START + 2000).ledger.orders == 2
    lost = key(list(history.bases()[25].firsts())[1], f"base/{25:012d}")
    objects.delete([lost])
    assert contents(restore(said := [])) == contents(shop.state)
    assert lost in str(said)


def test_nothing_is_pruned_in_favor_of_a_corrupt_base(objects, restore, monkeypatch):
    """While the server garbles base backups, that is reported, and the attempts leave nothing."""
    shop, history, create = Shop(), layout.History(objects, A), objects.create
    archiver = shop.sell_and_archive(objects, 3)
    with monkeypatch.context() as patch:
        patch.setattr(objects, "create", lambda key, data: create(key, data["/base/" in key :]))
        for _ in range(3):
            shop.now += 72 * HOUR
            shop.sell()
            report = shop.maintained(archiver)
            assert report.problem and report.uploading and not report.verified
    assert not history.bases() and not faults(objects)
    assert not shop.maintained(archiver).problem
    damage(objects, key(1, f"base/{7:012d}"), "tampered")
    shop.now += 72 * HOUR
    assert not shop.maintained(archiver).problem
    assert list(history.ledger.firsts()) == [7]
    assert contents(restore()) == contents(shop.state)


@pytest.mark.full
def test_more_objects_than_one_listing_has(objects):
    """S3 lists and deletes 1,000 at a time."""
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda row: objects.put(key(row), b"x"), range(1, 1_011)))
    run = layout.History(objects, A).ledger
    assert list(run.firsts(after=3)) == list(range(4, 1_011))
    run.delete()
    assert not list(run.firsts())


def test_a_history_begins_before_its_archiver_does(objects, restore):
    """A restored store may sell for a while without a bucket."""
    Shop().sell_and_archive(objects)
    successor = Shop("b", START + HOUR, restore())
    successor.sell(5)
    successor.sell_and_archive(objects)
    assert restore(until=START + HOUR + 3000).ledger.orders == 4


@pytest.mark.usefixtures("small_objects")
@pytest.mark.parametrize(
    ("place", "how"), [(0, "missing"), (1, "truncated"), (1, "tampered"), (-1, "missing")]
)
@pytest.mark.parametrize("days", [0, 5])
def test_the_only_copy_of_a_row_is_repaired(objects, restore, days, place, how):
    """In the ledger or in the last base backup, by an archiver that has read it before."""
    shop, history = Shop(), layout.History(objects, A)
    archiver = shop.sell_and_archive(objects, 11)
    for _ in range(days):
        shop.now += 24 * HOUR
        shop.maintained(archiver)
    assert not shop.maintained(archiver).failures
    run = history.base(12) if days else history.ledger
    for failures in (1, 2):
        damage(objects, bad := run.key(list(run.firsts())[place]), how)
        assert bad in str(faults(objects))
        shop.now += 1
        report = shop.maintained(archiver)
        assert (report.problem, report.verified, report.failures) == ("", shop.now, failures)
        assert contents(restore()) == contents(shop.state)
        assert not faults(objects, every_object=True)


@pytest.mark.parametrize(
    "change", [(b'"catalog":1', b'"catalog":4'), (b'"chain":"', b'"chain":"0')]
)
def test_an_impossible_header_is_rejected(objects, restore, change):
    """Its checksum is valid."""
    Shop().sell_and_archive(objects)
    (marker,) = layout.History(objects, A).markers()
    objects.put(marker, gzip.compress(gzip.decompress(objects.get(marker)).replace(*change)))
    with pytest.raises(LocalError, match=A):
        restore()


def test_objects_that_are_briefly_not_found_start_no_history(objects, monkeypatch):
    """S3 documents this for a bucket whose versioning was just enabled."""
    shop = Shop()
    archiver = shop.sell_and_archive(objects)
    shop.sell_and_archive(objects)
    with monkeypatch.context() as patch:
        patch.setattr(objects, "get", lambda _: None)
        assert not archiver.sync()
    assert archiver.sync()
    assert layout.History.all(objects) == [layout.History(objects, A)]


def test_a_sole_archiver_reads_new_rows_with_one_request(objects, restore):
    """Beside another archiver, it does not read the rows that the other has stored."""
    shop, sizes = Shop(), []
    other, read = shop.archiver(objects), shop.read

    def counting(query):
        sizes.append(len((page := read(query)).rows))
        return page

    shop.read = counting
    archiver = shop.sell_and_archive(objects, 2)
    shop.sell(3)
    sizes.clear()
    assert archiver.copy()
    assert sizes == [3]
    for _ in range(2):
        sizes.clear()
        for each in (other, archiver):
            shop.sell()
            assert each.copy()
    assert sum(sizes) == 1
    assert contents(restore()) == contents(shop.state)


@pytest.mark.parametrize("group", "ab")
def test_a_running_archiver_notices_a_replaced_store(objects, group):
    """The rows that it has read ahead do not continue the history."""
    shop, other = Shop(), Shop(group, START + HOUR)
    archiver = shop.sell_and_archive(objects, 3)
    before = everything(objects, A)
    other.sell(9)
    vars(shop).update(vars(other))
    assert not archiver.sync() and not shop.sells
    assert everything(objects, A) == before


def test_a_time_after_the_end_of_the_archive_is_a_warning(objects, restore):
    """An idle archiver moves that end, and a stalled one does not."""
    shop = Shop()
    archiver = shop.sell_and_archive(objects)
    shop.now += HOUR
    assert archiver.sync()
    assert restore(until=shop.now).ledger.orders == 1
    restore(said := [], until=shop.now + 1)
    assert "09:00:01.000Z" in str(said)


def test_no_key_is_written_twice_within_an_hour(objects, monkeypatch):
    """Servers limit the writes and the versions of a key. Old markers do not pile up either."""
    shop, keys, put = Shop(), [], objects.put
    archivers = [shop.archiver(objects), shop.archiver(objects)]
    monkeypatch.setattr(objects, "put", lambda key, data: (keys.append(key), put(key, data)))
    for archiver in archivers * 4:
        shop.sell()
        assert archiver.sync()
    assert len(keys) == len(set(keys))
    shop.now += HOUR
    assert all(archiver.sync() for archiver in archivers)
    assert len(list(layout.History(objects, A).markers())) == 1


def test_a_check_reads_only_new_objects(objects, monkeypatch):
    """A busy day leaves 86,400 of them."""
    shop, keys, get = Shop(), [], objects.get
    archiver = shop.sell_and_archive(objects, 3)
    shop.maintained(archiver)
    monkeypatch.setattr(objects, "get", lambda key: keys.append(key) or get(key))
    shop.sell()
    assert shop.maintained(archiver).verified == shop.now
    assert [each for each in keys if "/ledger/0" in each] == [key(5)]


@pytest.mark.parametrize(
    ("method", "part"), [("get", "/base/"), ("create", "/base/"), ("delete", "/ledger/")]
)
def test_failed_maintenance_is_reported_until_it_succeeds(objects, monkeypatch, method, part):
    """Read-back, base backup and retention. The uploads go on."""
    shop, real = Shop(), getattr(objects, method)
    archiver = shop.sell_and_archive(objects, 3)

    def failing(keys, *data):
        if part in str(keys := list(keys) if method == "delete" else keys):
            raise StorageError("secret-bucket", "AccessDenied")
        return real(keys, *data)

    with monkeypatch.context() as patch:
        patch.setattr(objects, method, failing)
        for _ in range(2):
            shop.now += 72 * HOUR
            report = shop.maintained(archiver)
    assert "AccessDenied" in report.problem and "secret" not in report.problem
    assert report.uploading and report.failures
    assert not shop.maintained(archiver).problem


@pytest.mark.parametrize("fault", ["garbles", "overwrites", "keeps"])
def test_a_faulty_server_is_never_reported_as_healthy(objects, restore, monkeypatch, fault):
    """The archiver goes on unless it cannot read its own objects."""

    def deny(_):
        raise StorageError("", "AccessDenied")

    shop, create = Shop(), objects.create
    faulty = {
        "garbles": ("create", lambda key, data: create(key, b"framing" + data)),
        "overwrites": ("create", lambda key, data: not objects.put(key, data)),
        "keeps": ("delete", deny),
    }
    monkeypatch.setattr(objects, *faulty[fault])
    archiver = shop.archiver(objects)
    for _ in range(3):
        shop.sell()
        shop.maintained(archiver)
    assert all(report.problem for report in shop.reports) and archiver.shortfall()
    if fault == "garbles":
        assert not layout.History.all(objects)
    else:
        assert contents(restore()) == contents(shop.state)


def test_verify_names_every_bad_object_and_writes_nothing(objects, monkeypatch):
    """Superseded objects are read on request."""
    shop = Shop()
    shop.sell_and_archive(objects, 6)
    shop.now += 24 * HOUR
    maintained(shop, objects)
    damage(objects, key(3))
    damage(objects, key(6), "tampered")
    for method in ("create", "put", "delete"):
        monkeypatch.setattr(objects, method, None)
    history, verdict = verify_archive(objects, print)
    assert history.passed and verdict.passed
    assert re.search("6 orders.*01-15T08:00:01.*01-16T08:00:06", history.detail)
    missing, corrupt = faults(objects, every_object=True)
    assert key(3) in missing and key(6) in corrupt


def test_a_failure_to_read_destroys_nothing(objects, restore, monkeypatch):
    """The stored objects are intact."""
    shop, get = Shop(), objects.get
    archiver = shop.sell_and_archive(objects, 2)
    with monkeypatch.context() as patch:
        patch.setattr(objects, "get", lambda key: b"" if "/ledger/0" in key else get(key))
        assert shop.maintained(archiver).problem
    assert contents(restore()) == contents(shop.state)


def test_an_upgraded_archive_does_not_pass_for_its_old_end(objects, restore):
    """The archiver of 0.3.0 wrote no markers, so their loss must not look like such an archive."""
    shop, history = Shop(), layout.History(objects, A)
    shop.sell_and_archive(objects)
    as_of_0_3_0(objects)
    shop.sell_and_archive(objects, 2)
    objects.delete([key(3), key(4), *history.markers()])
    with pytest.raises(LocalError):
        restore([])


def test_the_first_row_is_checked_too(objects):
    """No earlier row has the hash that it follows."""
    shop = Shop()
    assert (archiver := shop.archiver(objects)).sync()
    damage(objects, key(1), "tampered")
    assert key(1) in faults(objects)[0]
    assert shop.maintained(archiver).failures and not faults(objects)


def test_a_corrected_clock_corrects_the_end(objects, restore):
    """The store has run idle with a clock that was a day ahead."""
    shop = Shop()
    archiver = shop.sell_and_archive(objects)
    for hours in (24, -24):
        shop.now += hours * HOUR
        assert archiver.sync()
    restore(said := [], until=shop.now + 1)
    assert said
    successor = Shop("b", START + HOUR, restore())
    assert not successor.maintained(successor.archiver(objects)).problem


def test_waiting_for_a_new_store_is_no_failure(objects, monkeypatch):
    """A failure raises an alert for 15 minutes, and archivers usually start before the catalog."""
    monkeypatch.setattr("emporium.admin.archive.archiver.LATE_S", 0)
    shop = Shop()
    read = Mock(wraps=shop.read)
    monkeypatch.setattr(shop, "read", read)
    archiver = shop.archiver(objects)
    for failures in (0, 1):
        read.side_effect = NoLeader("the catalog is down")
        assert not archiver.sync()
        assert archiver.problem
        read.side_effect = None
        assert shop.maintained(archiver).failures == failures
