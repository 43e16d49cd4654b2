"""Finds the data of replicas that were started by hand, which have no store.json.

A journal identifies its replica: the bootstrap entry has role and edition, and the voter set maps
the journal's incarnation to an id. So a data directory may have any name. The optional service.json
beside the journal adds the course design and the location of the CSV file. It also identifies the
replica if the journal is missing or unreadable.
"""

import contextlib
import fcntl
import json
import os
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import msgspec

from emporium.admin.inspect.histories import find_evidence
from emporium.admin.inspect.replay import read_log, voters_at_end
from emporium.core.contracts.roles import GROUPS
from emporium.core.contracts.rules.price_decimals import DEFAULT_DECIMALS, decimals_record
from emporium.core.ops.config.csv_directory import csv_directory, output_directory
from emporium.core.ops.config.settings import ReplicaSettings
from emporium.core.ops.errors import JournalError
from emporium.core.ops.files import JOURNAL, RESTORE, replace_file
from emporium.core.ops.paths import exists
from emporium.core.replication.wire import Unsupported
from emporium.core.storage.decimals_file import DECIMALS_FILE, stored_decimals
from emporium.core.storage.restore import placed_backup
from emporium.editions import DEFAULT
from emporium.local import modes
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder

DEFAULT_ROOT: Final = Path("data")
SERVICE_FILE: Final = "service.json"
_NAME: Final = re.compile(rf"({'|'.join(GROUPS)})-[0-9]")


class ServiceRecord(msgspec.Struct):
    """The content of service.json: how the replica was last started."""

    name: str = ""
    edition: str = ""
    like: str = ""
    output: str = ""  # absolute; empty without an output directory
    price_decimals: int = DEFAULT_DECIMALS
    mode: str = ""
    dialect: str = ""


def prepare_directory(settings: ReplicaSettings, like: str) -> None:
    """Create the data directory of a replica that is about to start, unless another process uses
    it. Raises OSError, and LocalError if the stored prices have another number of decimal places
    than the settings."""
    data = Path(settings.data_dir)
    if _in_use(data):
        return
    last = _record(data)
    recorded, decimals = last.price_decimals, settings.price_decimals
    # A replica checks the decimals itself against its `DECIMALS_FILE`. Release 0.3.0 did not write
    # that file, so its directories are checked here against service.json.
    unrecorded = (data / JOURNAL).exists() and not (data / DECIMALS_FILE).exists()
    if last.name and recorded != decimals and unrecorded:
        raise LocalError(
            f"the prices in {data} have {recorded} decimal places, not {decimals}",
            f"pass --price-decimals {recorded}, or choose another directory",
        )
    data.mkdir(parents=True, exist_ok=True, mode=0o700)
    output = settings.output_dir and str(Path(settings.output_dir).absolute())
    if not output:
        csv_directory(data).mkdir(exist_ok=True)
    record = ServiceRecord(
        settings.name, settings.edition, like, output, decimals, settings.mode, settings.dialect
    )
    replace_file(data / SERVICE_FILE, json.dumps(msgspec.to_builtins(record)) + "\n")


def formed_mode(data: Path) -> str:
    """The mode of the group that a stopped replica has joined; empty if that is unknown."""
    if _in_use(data) or not exists(data / JOURNAL):
        return ""
    contents = read_log(data.name, data).contents
    if contents is None or contents.bootstrap is None:
        return ""
    return str(json.loads(contents.bootstrap.command)["mode"])


def _in_use(data: Path) -> bool:
    """Whether a process holds the lock of a data directory. Writes nothing."""
    try:
        with (data / "lock").open("rb") as lock:
            fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except OSError as error:
        return isinstance(error, BlockingIOError)
    return False


def _record(data: Path) -> ServiceRecord:
    try:
        return msgspec.json.decode((data / SERVICE_FILE).read_bytes(), type=ServiceRecord)
    except OSError, ValueError, msgspec.DecodeError:
        return ServiceRecord()


@dataclass(frozen=True, slots=True)
class StandaloneFolder(StoreFolder):
    """Either one replica's data directory, or a directory that contains the data directories of all
    replicas. `directories` has an entry for each expected replica, even if it is missing."""

    directories: Mapping[str, Path]
    edition: str
    like: str
    price_decimals: int = DEFAULT_DECIMALS
    modes: Mapping[str, str] = field(default_factory=dict)
    dialect: str = ""

    def description(self) -> dict[str, Any]:
        """Describe the store with the fields of a store.json. Raises LocalError for a single
        replica."""
        if self.single:
            raise LocalError(
                f"{self.root} holds only {min(self.directories)}, but both groups are needed",
                "pass the parent of all replicas' data directories with --data",
            )
        sizes = {role: len(self.names(role)) for role in GROUPS}
        store = {"edition": self.edition, "like": self.like, "dialect": self.dialect, **sizes}
        return store | modes.as_record(self.modes) | decimals_record(self.price_decimals)

    def replica(self, name: str) -> Path:
        """The data directory of a replica."""
        return self.directories.get(name, self.root / f"{name} (missing)")

    @property
    def single(self) -> bool:
        """Whether this is the data directory of one replica."""
        return self.root in self.directories.values()

    def names(self, role: str) -> list[str]:
        """The replicas of a group."""
        return sorted(name for name in self.directories if name.startswith(role))

    def check_replaceable(self) -> None:
        """Raise LocalError if a replica runs, or could not read the files that this user writes."""
        for name, data in sorted(self.directories.items()):
            if data.is_dir() and (owner := data.stat().st_uid) != os.geteuid():
                raise LocalError(
                    f"{data} belongs to user ID {owner}", "run the command as that user"
                )
            if _in_use(data):
                raise LocalError(f"{name} is running", "stop all catalog and order replicas first")

    def all_running(self) -> bool:
        """Whether every replica has a process."""
        return all(map(_in_use, self.directories.values()))

    def outputs(self) -> list[Path]:
        """The output directories that the replicas were last started with."""
        recorded = {_record(data).output for data in self.directories.values()}
        return sorted(map(Path, recorded - {""}))

    def csv_file(self, name: str, file: str) -> Path:
        """The CSV file that a replica writes."""
        data = self.replica(name)
        output = _record(data).output
        return (output_directory(Path(output), name) if output else csv_directory(data)) / file


def replica_directories(root: Path) -> list[Path]:
    """`root` if it is a replica's data directory, otherwise those of its children that are."""
    for prefix in ("", "*/"):
        files = [
            path for name in (JOURNAL, SERVICE_FILE, RESTORE) for path in root.glob(prefix + name)
        ]
        if found := {path.parent for path in files}:
            return sorted(found)
    return []


def find_standalone(root: Path) -> StandaloneFolder | None:
    """Find and identify the replicas' data directories in `root`. Returns None if there are none.
    Raises LocalError if they do not belong to one store."""
    directories: dict[str, Path] = {}
    expected = {f"{role}-0" for role in GROUPS}
    editions: set[str] = set()
    chosen: dict[str, str] = {}
    like, dialect, decimals = "", "", DEFAULT_DECIMALS
    for data in replica_directories(root):
        record, voters = _identify(data)
        if not _NAME.fullmatch(record.name):
            # Skip an unidentified directory. If it belongs to a voter, that voter is reported as
            # missing.
            continue
        if record.name in directories:
            raise LocalError(
                f"{directories[record.name]} and {data} both hold {record.name}",
                "move one of them elsewhere, or select one with --data",
            )
        directories[record.name] = data
        expected.update(voters)
        editions.add(record.edition)
        like, dialect = like or record.like, dialect or record.dialect
        if record.mode:
            chosen[record.name.partition("-")[0]] = record.mode
        if voters and decimals == DEFAULT_DECIMALS:
            decimals = record.price_decimals
    if not directories:
        return None
    editions.discard("")
    if len(editions) > 1:
        raise LocalError(f"{root} has replicas of several editions: {', '.join(sorted(editions))}")
    if root not in directories.values():
        for name in expected - directories.keys():
            # The directory with this name may hold another replica's data.
            taken = root / name in directories.values()
            directories[name] = root / (f"{name} (missing)" if taken else name)
    edition = min(editions, default=DEFAULT)
    return StandaloneFolder(root, directories, edition, like, decimals, chosen, dialect)


def _placed_voters(data: Path, role: str) -> list[str]:
    """The names of the voters in a restored state whose group has not formed yet."""
    with contextlib.suppress(JournalError, Unsupported, OSError):  # `verify` reports it
        if backup := placed_backup(data, role):
            return [f"{role}-{number}" for number in backup.voters]
    return []


def _identify(data: Path) -> tuple[ServiceRecord, list[str]]:
    """Identify the replica in the directory `data`. Returns its service.json, corrected with the
    values in its journal, and the names of its group's voters."""
    record = _record(data)
    record.name = record.name or data.name
    log = read_log(record.name, data)
    if log.contents is None or not log.report.group:
        evidence, _ = find_evidence(StandaloneFolder(data, {log.name: data}, "", ""), [log])
        log = next((each for each in evidence if each.report.group), log)
    if log.contents is None or log.contents.bootstrap is None:
        return record, _placed_voters(data, record.name.partition("-")[0])
    group = json.loads(log.contents.bootstrap.command)
    voters = {incarnation: f"{group['role']}-{n}" for n, incarnation in voters_at_end(log)}
    record.name = voters.get(log.report.incarnation, record.name)
    record.edition, record.mode = group["edition"], group["mode"]
    try:
        if (decimals := stored_decimals(data)) is not None:
            record.price_decimals = decimals
    except JournalError as error:
        raise LocalError(str(error)) from None
    return record, list(voters.values())
