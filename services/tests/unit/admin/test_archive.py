"""Archivers and restores, with a directory and, in the acceptance tests, a real S3 server."""

import gzip
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest

from emporium.admin._archive import layout, source
from emporium.admin._archive.bases import Retention, maintain
from emporium.admin._backup.object_store import StorageError, open_target
from emporium.catalog import _archive_feed
from emporium.contracts.events import ItemState
from emporium.contracts.shop_requests import CreateItems, EditItems, ItemEdit
from emporium.local.errors import LocalError
from tests.support import s3_server
from tests.support.archived_shop import HOUR, START, Shop, contents, restored

A, B = "a" * 16 + "-1", "b" * 16 + "-1"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """SeaweedFS."""
    if not s3_server.available():
        pytest.skip("requires micromamba")
    with s3_server.s3_server(tmp_path_factory.mktemp("s3")) as running:
        yield running


@pytest.fixture(params=["directory", pytest.param("s3", marks=pytest.mark.slow)])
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
    monkeypatch.setattr(_archive_feed, "PAGE_CHARACTERS", 400)
    monkeypatch.setattr(source, "OBJECT_CHARACTERS", 700)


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


def maintained(shop, objects, history=A, **options):
    """Take a base backup and prune, where due."""
    steps = maintain(
        shop.read, layout.History(objects, history), Retention(2, 24), print, **options
    )
    return list(steps)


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
        assert contents(restore(until=time)) == contents(restore(until=time + 999)) == state
    assert contents(restore()) == contents(shop.state)
    assert restore().ledger.find(f"key-{START + 1000}").orders == 1
    with pytest.raises(LocalError, match="2027-01-15T08:00:01"):
        restore(until=START - HOUR)


def tampered(data):
    """A valid object with another price."""
    return gzip.compress(gzip.decompress(data).replace(b",500,", b",100,"))


DAMAGE = {
    "missing": None,
    "empty": lambda _: b"",
    "truncated": lambda data: data[:-9],
    "flipped": lambda data: data[:40] + bytes([data[40] ^ 1]) + data[41:],
    "tampered": tampered,
    "shortened": lambda data: gzip.compress(gzip.decompress(data).split(b"\n")[0] + b"\n"),
}


@pytest.mark.parametrize("row", [1, 4, 5])
@pytest.mark.parametrize("damage", DAMAGE)
def test_a_bad_object_is_named(objects, restore, damage, row):
    """The rows before it can still be restored, at the time that the error gives."""
    Shop().sell_and_archive(objects, 4)
    if change := DAMAGE[damage]:
        objects.put(key(row), change(objects.get(key(row))))
    else:
        objects.delete([key(row)])
    with pytest.raises(LocalError, match=key(row)) as caught:
        restore([])
    if row > 1:
        assert f"08:00:0{row - 2}.000Z" in caught.value.hint
        assert restore(said := [], until=START + (row - 2) * 1000).ledger.length == row - 1
        assert key(row) in str(said)


def test_a_lost_end_marker_is_reported_and_rewritten(objects, restore):
    """Without it, missing objects at the end would go unnoticed."""
    shop, marker = Shop(), f"{A}/ledger/latest.jsonl.gz"
    shop.sell_and_archive(objects, 2)
    objects.delete([marker])
    assert restore(said := []).ledger.orders == 2
    assert marker in str(said)
    assert shop.archiver(objects).sync()
    assert restore().ledger.orders == 2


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
    assert list(objects.names("")) == [A]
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
    layout.History(objects, A).ledger.delete()
    shop.sell(sales)
    shop.now += idle_ms
    assert archiver.sync()
    assert contents(restore()) == contents(shop.state)


@pytest.mark.parametrize(("group", "sales"), [("b", 1), ("a", 1), ("a", 9)])
def test_another_store_leaves_the_history_alone(objects, restore, group, sales):
    """It may be new, or an old copy of the same disks. A restore then has to be told which."""
    shop, other = Shop(), Shop(group, START + HOUR)
    shop.sell_and_archive(objects, 3)
    before = everything(objects, A)
    other.sell(sales)
    for _ in range(5):
        other.now += 25 * HOUR
        own = other.sell_and_archive(objects).history.name
        maintained(other, objects, own)
        maintained(other, objects, A)
    assert everything(objects, A) == before
    with pytest.raises(LocalError, match=f"(?s){A}.*{own}"):
        restore()
    assert contents(restore([], history=A)) == contents(shop.state)
    assert contents(restore(history=own)) == contents(other.state)
    with pytest.raises(LocalError, match=A):
        restore(history="../unknown")


def test_an_untouched_store_does_not_hide_the_lost_one(objects, restore):
    """This is the store that starts by itself on new volumes."""
    shop = Shop()
    shop.sell_and_archive(objects)
    assert Shop("b", START + HOUR).archiver(objects).sync()
    assert contents(restore(said := [])) == contents(shop.state)
    assert B in str(said)


def test_a_restored_store_succeeds_its_source(objects, restore):
    """Unless the source goes on selling, as during a drill."""
    shop = Shop()
    shop.sell_and_archive(objects, 3)
    successor = Shop("b", START + HOUR, restore(until=START + 1000))
    assert successor.archiver(objects).sync()
    with pytest.raises(LocalError, match=A):  # so far, it only has fewer orders
        restore()
    successor.sell_and_archive(objects)
    assert contents(restore(said := [])) == contents(successor.state)
    assert A in str(said)
    assert contents(restore(said := [], until=START + HOUR - 1)) == contents(shop.state)
    assert B in str(said)
    shop.now += 2 * HOUR
    shop.sell_and_archive(objects)
    with pytest.raises(LocalError, match=B):
        restore()


@pytest.mark.usefixtures("small_objects")
def test_an_unfinished_first_copy_is_not_taken_for_the_store(objects, restore):
    """It looks like a valid, much shorter ledger."""
    shop = Shop()
    shop.sell(20)
    assert not shop.archiver(objects).copy()
    with pytest.raises(LocalError, match=A):
        restore()
    assert 0 < restore(said := [], history=A).ledger.orders < 20
    assert said


@pytest.mark.usefixtures("small_objects")
def test_retention_bounds_the_objects_and_loses_no_row(objects, restore):
    """An interrupted base backup is resumed, and a bad one is named and read around."""
    shop, history = Shop(), layout.History(objects, A)
    for _ in range(6):
        shop.sell_and_archive(objects, 4)
        shop.now += 24 * HOUR
        next(maintain(shop.read, history, Retention(2, 24), print))
        maintained(shop, objects)
        assert not maintained(shop, objects)
    assert list(history.bases()) == [17, 21, 25]
    assert list(history.ledger.firsts()) == list(range(17, 26))
    assert restore(until=START + 2000).ledger.orders == 2
    lost = key(list(history.bases()[25].firsts())[1], f"base/{25:012d}")
    objects.delete([lost])
    assert contents(restore(said := [])) == contents(shop.state)
    assert lost in str(said)


def test_nothing_is_pruned_in_favor_of_a_corrupt_base(objects, restore):
    """The next base backup takes its place."""
    shop, history = Shop(), layout.History(objects, A)
    shop.sell_and_archive(objects, 3)
    shop.now += 24 * HOUR
    maintained(shop, objects)
    objects.put(bad := key(1, f"base/{4:012d}"), tampered(objects.get(bad)))
    shop.now += 72 * HOUR
    with pytest.raises(LocalError, match=bad):
        maintained(shop, objects)
    assert contents(restore([])) == contents(shop.state)
    shop.sell_and_archive(objects)
    with pytest.raises(LocalError, match=bad):
        maintained(shop, objects)
    shop.now += 72 * HOUR
    maintained(shop, objects)
    assert list(history.bases()) == [5]
    assert contents(restore()) == contents(shop.state)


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
@pytest.mark.parametrize(("place", "read_back"), [(0, False), (1, True)])
@pytest.mark.parametrize("days", [0, 5])
def test_the_only_copy_of_a_row_is_repaired(objects, restore, days, place, read_back):
    """In the ledger or in the last base backup, although nothing is sold anymore."""
    shop, history = Shop(), layout.History(objects, A)
    shop.sell_and_archive(objects, 12)
    for _ in range(days):
        shop.now += 24 * HOUR
        maintained(shop, objects)
    run = history.base(13) if days else history.ledger
    objects.delete([run.key(list(run.firsts())[place])])
    with pytest.raises(LocalError):
        restore([])
    maintained(shop, objects, read_back=read_back)
    assert contents(restore()) == contents(shop.state)


@pytest.mark.parametrize(
    "change", [(b'"catalog":1', b'"catalog":4'), (b'"chain":"', b'"chain":"0')]
)
def test_an_impossible_header_is_rejected(objects, restore, change):
    """Its checksum is valid."""
    Shop().sell_and_archive(objects)
    marker = f"{A}/ledger/latest.jsonl.gz"
    objects.put(marker, gzip.compress(gzip.decompress(objects.get(marker)).replace(*change)))
    with pytest.raises(LocalError, match=A):
        restore()


def test_objects_that_are_briefly_not_found_start_no_history(objects, monkeypatch):
    """S3 documents this for a bucket whose versioning was just enabled."""
    shop = Shop()
    archiver = shop.sell_and_archive(objects)
    shop.sell()
    with monkeypatch.context() as patch:
        patch.setattr(objects, "get", lambda _: None)
        assert not archiver.sync()
    assert archiver.sync()
    assert list(objects.names("")) == [A]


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
def test_a_running_archiver_notices_a_replaced_store(objects, restore, group):
    """The rows that it has read ahead do not continue the history."""
    shop, other = Shop(), Shop(group, START + HOUR)
    archiver = shop.sell_and_archive(objects, 3)
    before = everything(objects, A)
    other.sell(9)
    vars(shop).update(vars(other))
    assert archiver.sync()
    assert everything(objects, A) == before
    assert contents(restore(history=archiver.history.name)) == contents(other.state)
