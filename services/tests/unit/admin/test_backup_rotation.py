"""The backup job deletes only backups whose ledger the new backup extends."""

import tarfile
from dataclasses import replace
from pathlib import Path

import pytest

from emporium.admin.backup.rotation import Position, read_ledger
from emporium.admin.backup.store_backup import back_up
from emporium.admin.backup_job import keep_newest, move_to_bucket
from emporium.local.folder import StoreFolder, read_store
from tests.support import store_journals
from tests.support.old_data import FIXTURES

STORE = "shop"


def name_of(day):
    """The name of the backup of a day."""
    return f"{STORE}-202601{day:02}T000000Z.backup"


@pytest.fixture(scope="module")
def backups(tmp_path_factory):
    """Backup contents: `aN` has N sales, and `bN` shares only its first sale with them."""
    found, take_stock = {"junk": b"\0" * 100}, store_journals.TakeStock

    def diverging(item, quantity, side, key, *rest):
        return take_stock(item, quantity + (not key.endswith("0")), side, key, *rest)

    for label in ("a0", "a1", "a2", "a3", "a4", "b2", "b3"):
        folder = StoreFolder(tmp_path_factory.mktemp(label))
        with pytest.MonkeyPatch.context() as patch:
            if label.startswith("b"):
                patch.setattr(store_journals, "TakeStock", diverging)
            store_journals.write_store(folder, store_journals.logs_with(int(label[1])))
        back_up(folder, read_store(folder), folder.root / "file", print, lambda _: None)
        found[label] = (folder.root / "file").read_bytes()
    return found | {"cut": found["a2"][:-20]}


class Volume:
    """Backups in a directory."""

    def __init__(self, folder):
        self.folder, self.lines = folder, []

    def put(self, name, content):
        """Store a file as an earlier release does."""
        (self.folder / name).write_bytes(content)

    def run(self, name, content, keep):
        """Store a new backup as the job does."""
        self.put(name, content)
        return keep_newest(self.folder, STORE, keep, say=self.lines.append)

    def names(self):
        """The stored files."""
        return {path.name for path in self.folder.iterdir()}


class Bucket:
    """Backups under the prefix `p/` of a fake S3 bucket, with pages of two objects."""

    def __init__(self, folder):
        self.folder, self.lines = folder, []
        self.objects, self.downloads, self.may_read = {}, [], True

    def put(self, name, content):
        """Store an object as an earlier release does."""
        self.objects[f"p/{name}"] = content

    def run(self, name, content, keep):
        """Store a new backup as the job does."""
        (self.folder / name).write_bytes(content)
        keys = move_to_bucket(self, self.folder / name, "b", "p/", keep, say=self.lines.append)
        assert not list(self.folder.iterdir())
        return [key.removeprefix("p/") for key in keys]

    def names(self):
        """The objects directly under the prefix."""
        return {key.removeprefix("p/") for key in self.objects if key.count("/") == 1}

    def upload_file(self, path, _bucket, key):
        """As in boto3."""
        self.objects[key] = Path(path).read_bytes()

    def download_file(self, _bucket, key, path):
        """As in boto3."""
        if not self.may_read:
            raise RuntimeError("403 Forbidden")
        self.downloads.append(key)
        Path(path).write_bytes(self.objects[key])

    def list_objects_v2(self, **named):
        """As in boto3."""
        found = [
            {"Key": key, "Size": len(content)}
            for key, content in sorted(self.objects.items())
            if key.startswith(named["Prefix"]) and key > named["StartAfter"]
        ]
        return {"Contents": found[:2], "IsTruncated": len(found) > 2}

    def delete_object(self, **named):
        """As in boto3."""
        self.objects.pop(named["Key"], None)


@pytest.mark.parametrize("kind", [Volume, Bucket])
@pytest.mark.parametrize("released", [False, True], ids=["current", "earlier release"])
@pytest.mark.parametrize(
    ("days", "remaining", "reported"),
    [
        pytest.param("a0 a1 a2 a3", [3, 4], [], id="one history"),
        pytest.param("a2 a2 a2", [2, 3], [], id="no sales"),
        pytest.param("a2 a3 a0 a0 a0", [1, 2, 4, 5], [1, 2], id="total loss"),
        pytest.param("a2 a3 a0 a0 a4", [2, 5], [], id="restore after a loss"),
        pytest.param("a1 a2 b2 b3 b3", [2, 4, 5], [2], id="diverged"),
        pytest.param("a2 a3 a2 a2", [2, 3, 4], [2], id="restored and behind"),
        pytest.param("a1 a2 junk cut a3", [2, 3, 4, 5], [3, 4], id="unreadable"),
        pytest.param("a1 a2 junk", [1, 2, 3], [], id="the newest is unreadable"),
    ],
)
def test_two_backups_of_the_newest_history_stay_and_all_others(
    backups, tmp_path, kind, released, days, remaining, reported
):
    """Files of other stores are not even looked at."""
    place, other = kind(tmp_path), f"{STORE}-two-20250101T000000Z.backup"
    *earlier, (last, content) = [(name_of(n), backups[e]) for n, e in enumerate(days.split(), 1)]
    for name, each in earlier:
        if released:
            place.put(name, each)
        else:
            place.run(name, each, keep=9)
    place.put(other, backups["a1"])
    before = place.names()
    place.lines.clear()
    deleted = place.run(last, content, keep=2)
    assert place.names() == {other, *map(name_of, remaining)}
    assert set(deleted) == before - place.names()
    assert {name for name in before if name in "".join(place.lines)} == {*map(name_of, reported)}


def test_a_backup_is_downloaded_at_most_once(backups, tmp_path):
    """Only those of earlier releases are, and a record disappears with its backup."""
    bucket = Bucket(tmp_path)
    for day, label in enumerate(("junk", "b2", "a1"), 1):
        bucket.put(name_of(day), backups[label])
    for day, label in enumerate(("a2", "a3", "a4"), 4):
        bucket.run(name_of(day), backups[label], keep=2)
    assert bucket.downloads == [f"p/{name_of(day)}" for day in (1, 2, 3)]
    assert len(bucket.objects) == 2 * len(bucket.names()) == 8


def test_rotation_needs_no_permission_to_read(backups, tmp_path):
    """Backups of earlier releases then stay until they can be read."""
    bucket = Bucket(tmp_path)
    bucket.may_read = False
    bucket.put(name_of(1), backups["a1"])
    bucket.run(name_of(2), backups["a2"], keep=1)
    assert bucket.run(name_of(3), backups["a3"], keep=1) == [name_of(2)]
    bucket.may_read = True
    assert bucket.run(name_of(4), backups["a4"], keep=1) == [name_of(1), name_of(3)]


def test_a_replaced_object_is_examined_again(backups, tmp_path):
    """Its record describes the previous content."""
    bucket = Bucket(tmp_path)
    bucket.run(name_of(1), backups["a1"], keep=1)
    bucket.put(name_of(1), backups["b3"])
    assert bucket.run(name_of(2), backups["a4"], keep=1) == []


def test_ledgers_of_earlier_releases_are_compared(tmp_path):
    """A migrated store continues its backup of format 2, and events are compared like sales."""

    def ledger_of(fixture):
        with tarfile.open(FIXTURES / f"{fixture}.tar.xz") as tar:
            (member,) = [each for each in tar if Path(each.name) == Path("backup")]
            (tmp_path / fixture).write_bytes(tar.extractfile(member).read())
        return read_ledger(tmp_path / fixture)

    own, other, shop = map(ledger_of, ("c35b047-plain", "b93e8d8-plain", "92a41824-shop"))
    extended = ledger_of("92a41824-migrated").extends([own.end, other.end])
    assert (own.end in extended, other.end in extended) == (True, False)
    longer = replace(shop, end=Position(shop.end.length + 1, "later"))
    assert shop.end in longer.extends([shop.end])
