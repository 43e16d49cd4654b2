"""The messages that an archiver and the catalog's leader exchange over HTTP."""

from typing import Final

from msgspec import Struct

from emporium.core.replication.snapshots.proofs import RowProof

ROWS_PATH: Final = "/internal/ledger-rows"
LATE_S: Final = 5
"""An archive is expected to have every row within this time."""
MAX_PROBLEM: Final = 200
_LEVEL: Final = "-level-"


def archiver_id(name: str, level: int) -> str:
    """The id of an archiver that reads rows up to this feature level. The level is part of the id,
    where the previous release's catalog looks for it."""
    return f"{name}{_LEVEL}{level}"


def level_of_archiver(archiver: str) -> int:
    """The level in an archiver's id, or 0 if it has none."""
    level = archiver.partition(_LEVEL)[2]
    return int(level) if level.isdecimal() else 0


class StoreInfo(Struct, frozen=True):
    """What a restore needs besides the ledger. Archives store it, so its fields never change."""

    edition: str
    dialect: str
    price_decimals: int
    replicas: dict[str, int]
    modes: dict[str, str]
    level: int = 0
    base: str = ""  # the hash before row 1
    sells_within_stock: bool = False
    like: str = ""  # the course design of `emporium up --like`, if any
    settings: dict[str, str] = {}  # the settings that `emporium up` remembers


class ReadRows(Struct, frozen=True):
    """Asks for committed rows above `after` and up to `last`. If `report` is true, the request also
    tells the leader that the archive has the first `after` rows. `problem` describes the archiver's
    current error, if any."""

    after: int = 0
    last: int = 0
    report: bool = False
    problem: str = ""
    archiver: str = ""  # the sender's `archiver_id`
    uploading: bool = False  # the archive grows despite the `problem`
    # Log time of the archiver's last successful verification of the archive, or 0.
    verified: int = 0
    failures: int = 0  # this archiver's failures since its start, including repaired objects
    counted: int = 0  # how many of `failures` the archiver has already reported to a leader
    # An encoded `RowProof`, with which the archiver stops the store's sales or lifts a fence.
    proof: str = ""


class RowPage(Struct, frozen=True):
    """The response to `ReadRows`. It may have only a prefix of the requested rows."""

    group: str
    now: int  # cluster time
    length: int  # the number of rows in the ledger
    previous: str | None  # the hash after row `after`; None if the ledger is shorter
    rows: list[str]
    # The number of rows that the group was restored with. It is 0 for a new store, whose first rows
    # only list its initial items.
    inherited: int
    began: int  # the time of the first row that this group wrote itself, or `now` if there is none
    store: StoreInfo
    # The time since any archiver last reported success to this leader.
    silent_ms: int = 0
    clock_shift: int = 0
    reset_row: int = 0  # the row of the newest clock reset
    proofs: tuple[RowProof, ...] = ()  # those that the leader keeps

    @property
    def log_time(self) -> int:
        """Cluster time (`now`) without the jumps of clock resets, whose sum is `clock_shift`.
        Unlike `now`, it can measure durations across a clock reset."""
        return self.now - self.clock_shift
