"""Records where the ledger of each backup in a bucket ends, in the key of an empty object:

    PREFIX.ledger/NAME.backup/SIZE-ROWS-CHAIN    or    PREFIX.ledger/NAME.backup/SIZE-unreadable

ROWS is the ledger's length, and CHAIN its last hash. Rotation needs both to decide which old
backups to delete, and can list these keys instead of downloading each backup. Object metadata would
not do: reading it requires `s3:GetObject`, which the job's role does not need to have, and it
cannot be added to the backups of earlier releases. Such a key is called a record, and is valid only
while its backup has the size SIZE.
"""

import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Final

from emporium.admin.backup.rotation import Position, is_backup_of, read_position

FOLDER: Final = ".ledger/"
UNREADABLE: Final = "unreadable"
RECORD: Final = re.compile(rf"([^/]+)/([0-9]+)-(?:([0-9]+)-(.*)|{UNREADABLE})")


class BucketIndex:
    """The records of the backups under one prefix."""

    def __init__(
        self, s3: Any, bucket: str, prefix: str, scratch: Path, report: Callable[[str], object]
    ) -> None:
        """`s3` is a `backup_job.Bucket`. `scratch` is a directory with room for one backup."""
        self._s3, self._bucket, self._prefix = s3, bucket, prefix
        self._scratch, self._report = scratch, report
        self._records: dict[str, list[str]] = {}  # keys, by the name of their backup

    def record(self, name: str, size: int, end: Position | None) -> None:
        """Write a backup's record. A failure only costs a download in a later run."""
        text = f"{end.length}-{end.chain}" if end else UNREADABLE
        key = f"{self._prefix}{FOLDER}{name}/{size}-{text}"
        empty = self._scratch / "empty"
        try:
            empty.touch()
            self._s3.upload_file(str(empty), self._bucket, key)
        except Exception as error:  # noqa: BLE001 - boto3's errors have no common base class
            self._report(f"cannot write {key}: {error}")
        else:
            self._records.setdefault(name, []).append(key)

    def others(self, store: str, new: str) -> dict[str, Position | None]:
        """Map the name of each of the store's backups, except `new`, to the length and last hash of
        its ledger, or to None if those are unknown. A backup without a record is downloaded once.
        Raises boto3's errors."""
        known: dict[tuple[str, int], Position | None] = {}
        for key, _ in self._list(f"{self._prefix}{FOLDER}{store}-"):
            match = RECORD.fullmatch(key.removeprefix(self._prefix + FOLDER))
            if match and is_backup_of(store, match[1]):
                name, size, length, chain = match.groups()
                known[name, int(size)] = Position(int(length), chain) if length else None
                self._records.setdefault(name, []).append(key)
        found = {}
        for key, size in self._list(f"{self._prefix}{store}-"):
            name = key.removeprefix(self._prefix)
            if name != new and is_backup_of(store, name):
                is_known = (name, size) in known
                found[name] = known[name, size] if is_known else self._examine(name, size)
        return found

    def prune(self, remaining: set[str], new: str) -> None:
        """Delete the records of backups that are gone. Records whose names sort after `new` are
        kept, because they may belong to an upload in progress. Raises boto3's errors."""
        for name, keys in self._records.items():
            if name < new and name not in remaining:
                for key in keys:
                    self._s3.delete_object(Bucket=self._bucket, Key=key)

    def _examine(self, name: str, size: int) -> Position | None:
        path = self._scratch / "download"
        try:
            self._s3.download_file(self._bucket, self._prefix + name, str(path))
        except Exception as error:  # noqa: BLE001 - boto3's errors have no common base class
            self._report(f"cannot download {name}: {error}")
            return None
        end = read_position(path)
        path.unlink()
        self.record(name, size, end)
        return end

    def _list(self, prefix: str) -> Iterator[tuple[str, int]]:
        """The keys and sizes of the objects under a prefix."""
        page: dict[str, Any] = {"IsTruncated": True}
        key = ""
        while page.get("IsTruncated"):
            page = self._s3.list_objects_v2(Bucket=self._bucket, Prefix=prefix, StartAfter=key)
            for each in page.get("Contents", []):
                key = each["Key"]
                yield key, each.get("Size", 0)
