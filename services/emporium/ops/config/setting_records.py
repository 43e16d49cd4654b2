"""The table of all settings: one frozen record per role.

A new setting needs a field here, a row in docs/SETTINGS.md and a line in the chart.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import MISSING, dataclass, field, fields, replace
from typing import Any, Final, TypeVar, cast

from emporium.contracts.revision import with_store_delay
from emporium.ops.config.setting_kinds import (
    ADDRESSES,
    COUNT,
    CURRENCY,
    DATA_DIR,
    FAILING_STORE,
    FLAG,
    HOST,
    HOST_NAMES,
    MODULE,
    OFFSET,
    ORDINAL,
    PORT,
    SUPERVISOR,
    TEXT,
    TIME,
    TLS_FILE,
    WORD,
    Address,
    Kind,
    Setting,
    choice,
    common_mode,
    default_addresses,
    file,
    own_host,
    own_port,
    secret_lines,
    whole,
)
from emporium.replication.settings import CoreSettings

ROLES: Final = ("frontend", "cache", "catalog", "order", "client")
MODES: Final = ("primary-backup", "leader", "raft")
CONNECTED_TO: Final = ("catalog", "order", "cache")  # the roles that others open streams to
LOOPBACK: Final = ("127.0.0.1", "localhost", "::1")
AS_THE_EDITION: Final = -1
WAITERS_KEPT_FREE: Final = 2  # PROTOCOL 5.1: threads that answer while all others wait

T = TypeVar("T")


# --- a line of the table ---


def _setting(
    kind: Kind[T],
    default: str,
    meaning: str,
    derived: Callable[[Mapping[str, Any]], T] | None = None,
    *,
    name: str = "",
    secret: bool = False,
    optional: bool = False,
) -> T:
    """A field of a record with its setting, which has the field's name where no other is given.
    Secrets stay out of the printed form. The constructor does not require an `optional` field."""
    made = Setting(kind, default, meaning, derived, name)
    value = kind.parse(default) if optional else MISSING
    return cast("T", field(default=value, repr=not secret, metadata={"setting": made}))


def _addresses(role: str, count: int) -> tuple[Address, ...]:
    meaning = f"public addresses of the role {role}, by id"
    return _setting(ADDRESSES, "", meaning, lambda _: default_addresses(role, count))


def settings_of(record: type) -> dict[str, Setting[object]]:
    """The settings of a record by field."""
    found = {}
    for each in fields(record):
        setting = each.metadata["setting"]
        found[each.name] = replace(setting, name=setting.name or each.name.upper())
    return found


# --- the records ---


@dataclass(frozen=True, slots=True)
class Tls:
    """Files of the internal port's TLS, PEM."""

    cert_file: str
    key_file: str
    ca_file: str


@dataclass(frozen=True, slots=True, kw_only=True)
class CommonSettings:
    """The settings of every role."""

    role: str = _setting(choice(*ROLES), "", "what this process is")
    replica: int = _setting(
        ORDINAL, "0", "its id among those of its role: the StatefulSet ordinal", name="ID"
    )
    allowed_hosts: tuple[str, ...] = _setting(
        HOST_NAMES, "", "extra Host names accepted on loopback, for a reverse proxy", optional=True
    )
    catalog: tuple[Address, ...] = _addresses("catalog", 3)
    order: tuple[Address, ...] = _addresses("order", 3)
    cache: tuple[Address, ...] = _addresses("cache", 1)  # none unless the cache mode is server
    frontend: tuple[Address, ...] = _addresses("frontend", 1)
    host: str = _setting(
        HOST, "127.0.0.1", "the address to listen on; ::1 if listed so for role and id", own_host
    )
    port: int = _setting(PORT, "", "the public port; as listed for role and id", own_port)
    internal_offset: int = _setting(OFFSET, "1000", "from the public port to the internal port")
    health_offset: int = _setting(OFFSET, "2000", "from the public port to the health port")
    output_dir: str = _setting(TEXT, "", "folder of the activity log; empty: stdout")
    edition: str = _setting(MODULE, "bookstore", "what is sold")
    dialect: str = _setting(WORD, "course", "the form in which the edition's routes answer")
    mode: str = _setting(choice(*MODES), "primary-backup", "how the groups elect their leaders")
    catalog_mode: str = _setting(
        choice(*MODES), "", "the catalog's mode, where it is another one", common_mode
    )
    order_mode: str = _setting(
        choice(*MODES), "", "the order group's mode, where it is another one", common_mode
    )
    cache_mode: str = _setting(
        choice("server", "frontend", "off"), "server", "where copies of items are kept"
    )
    heartbeat_interval_ms: int = _setting(TIME, "250", "between two heartbeats")
    failure_timeout_ms: int = _setting(
        TIME,
        "",
        "silence after which a replica counts as failed; 4 heartbeats",
        lambda values: 4 * int(values["heartbeat_interval_ms"]),
    )
    lease_ms: int = _setting(
        TIME,
        "",
        "a holder's lease; min(400, failure timeout / 2)",
        lambda values: min(400, values["failure_timeout_ms"] // 2),
    )
    request_timeout_ms: int = _setting(TIME, "5000", "deadline of a public request")
    threads: int = _setting(whole(4, 512), "16", "request threads of the one gunicorn worker")
    waiting_requests: int = _setting(
        whole(0, 100_000), "1000", "requests that may wait for their turn; one more is refused"
    )
    patience_ms: int = _setting(
        TIME,
        "",
        "how long one may wait for its turn; half of its whole time",
        lambda values: int(values["request_timeout_ms"]) // 2,
    )
    faults: bool = _setting(FLAG, "false", "open fault and operator routes to all")
    secrets: tuple[str, ...] = _setting(
        secret_lines(2),
        "",
        "the internal secret, newest first; none only on loopback",
        name="SECRET_FILE",
        secret=True,
    )
    operator_tokens: tuple[str, ...] = _setting(
        secret_lines(1), "", "the operators' token", name="OPERATOR_TOKEN_FILE", secret=True
    )
    orders_private: bool = _setting(FLAG, "false", "orders need their id to be read")
    log_level: str = _setting(
        choice("debug", "info", "warning", "error"), "info", "lines below it are dropped"
    )
    max_body_bytes: int = _setting(whole(256, 16_777_216), "65536", "longer ones are refused")
    purchase_rate: int = _setting(
        whole(0, 1_000_000), "0", "purchases a minute of one client; 0: no bound"
    )
    purchase_rate_by: str = _setting(
        choice("address", "key"), "address", "a client: its address, or its ids up to a colon"
    )
    tls_cert_file: str = _setting(TLS_FILE, "", "internal TLS: certificate; all three or none")
    tls_key_file: str = _setting(TLS_FILE, "", "internal TLS: its key; all three or none")
    tls_ca_file: str = _setting(TLS_FILE, "", "internal TLS: who signs peers; all three or none")

    @property
    def name(self) -> str:
        """role-id, as in `emporium kill catalog-0`."""
        return f"{self.role}-{self.replica}"

    @property
    def internal_port(self) -> int:
        """Where the replicas talk with each other."""
        return self.port + self.internal_offset

    @property
    def health_port(self) -> int:
        """Where health, metrics and status are served."""
        return self.port + self.health_offset

    @property
    def waiters(self) -> int:
        """How many request threads may wait at the same time (PROTOCOL 5.1)."""
        return self.threads - WAITERS_KEPT_FREE

    @property
    def modes(self) -> dict[str, str]:
        """The mode of each group."""
        return {"catalog": self.catalog_mode, "order": self.order_mode}

    @property
    def operator_token(self) -> str:
        """The operators' token; where it is empty, no token is valid."""
        return "".join(self.operator_tokens)

    @property
    def tls(self) -> Tls | None:
        """The files of the internal port's TLS; None where it is off."""
        files = (self.tls_cert_file, self.tls_key_file, self.tls_ca_file)
        return Tls(*files) if all(files) else None

    def public(self, role: str) -> tuple[Address, ...]:
        """The public addresses of a role, by id."""
        return {
            "catalog": self.catalog,
            "order": self.order,
            "cache": self.cache,
            "frontend": self.frontend,
        }.get(role, ())

    def internal(self, role: str) -> tuple[Address, ...]:
        """The internal addresses of a role, by id."""
        return tuple(address.shifted(self.internal_offset) for address in self.public(role))

    def health(self, role: str) -> tuple[Address, ...]:
        """The addresses of health and metrics of a role, by id."""
        return tuple(address.shifted(self.health_offset) for address in self.public(role))


@dataclass(frozen=True, slots=True, kw_only=True)
class ReplicaSettings(CommonSettings):
    """A replica of a replicated log."""

    data_dir: str = _setting(DATA_DIR, "", "the data folder of this one replica; needed")
    items_file: str = _setting(
        file("a file with the first stock, or nothing"),
        "",
        "the first stock; empty: the edition's own",
    )
    revision: str = _setting(TEXT, "", "of program and settings; a change is shown as an upgrade")
    lock_wait_ms: int = _setting(
        whole(0, 600_000), "10000", "wait for a data folder that is in use"
    )
    batch_entries: int = _setting(whole(1, 10_000), "256", "entries in one message at most")
    snapshot_entries: int = _setting(COUNT, "1000", "entries between two snapshots")
    keep_entries: int = _setting(whole(0, 10_000_000), "2000", "entries kept before one")
    pending_proposals: int = _setting(
        whole(1, 1_000_000), "1024", "writes in flight, then: overloaded"
    )
    step_events: int = _setting(
        whole(1, 10_000), "1024", "events that share one step and sync; 1: no group commit"
    )
    store_delay_ms: int = _setting(
        whole(0, 60_000), "0", "simulated: answers of a store are so much slower"
    )
    fail_store: tuple[int, ...] = _setting(
        FAILING_STORE, "", "simulated: the disk of this order replica fails once, at that order"
    )

    @property
    def fails_at_order(self) -> int:
        """The order at which this replica's disk is to fail; 0: never."""
        own = self.fail_store and self.name == f"order-{self.fail_store[0]}"
        return self.fail_store[1] if own else 0

    def core(self, data: str = "") -> CoreSettings:
        """The settings of the core. `data` is the data set for a bootstrap entry (JSON text)."""
        return CoreSettings(
            role=self.role,
            replica=self.replica,
            members=tuple(range(len(self.public(self.role)))),
            mode=self.modes[self.role],
            edition=self.edition,
            revision=with_store_delay(self.revision, self.store_delay_ms),
            heartbeat_interval_ms=float(self.heartbeat_interval_ms),
            failure_timeout_ms=float(self.failure_timeout_ms),
            lease_ms=float(self.lease_ms) if self.role == "catalog" else 0.0,
            data=data,
            batch_entries=self.batch_entries,
            snapshot_entries=self.snapshot_entries,
            keep_entries=self.keep_entries,
            pending_proposals=self.pending_proposals,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class CatalogSettings(ReplicaSettings):
    """A replica of the catalog."""

    items_columns: str = _setting(
        TEXT, "", "catalog: JSON object from item field to column name", optional=True
    )
    items_stock: int = _setting(
        whole(-1, 1_000_000_000),
        "-1",
        "catalog: initial stock of every item; -1: as in the file",
        optional=True,
    )
    reads: str = _setting(
        choice("lease", "round"),
        "lease",
        "catalog: how the leader answers linearizable reads; round: no clock counts",
    )
    refusals_mib: int = _setting(
        whole(1, 65_536), "64", "catalog: memory for refused request ids, kept a day"
    )
    restock_interval_ms: int = _setting(
        whole(0, 3_600_000),
        "",
        "catalog: between two automatic restocks; 0: never; empty: as the edition does",
        lambda _: AS_THE_EDITION,
    )
    restock_below: int = _setting(
        whole(1, 1_000_000), "1", "catalog: items with fewer pieces are restocked"
    )
    restock_level: int = _setting(
        whole(1, 1_000_000), "100", "catalog: pieces of an item after an automatic restock"
    )

    def core(self, data: str = "") -> CoreSettings:
        """The settings of the core."""
        return replace(ReplicaSettings.core(self, data), leased_reads=self.reads == "lease")


@dataclass(frozen=True, slots=True, kw_only=True)
class OrderSettings(ReplicaSettings):
    """A replica of the order role."""

    order_acknowledge: str = _setting(
        choice("sold", "recorded"), "sold", "when a purchase is answered; mode raft: recorded"
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaseHolderSettings(CommonSettings):
    """A process that may keep copies of items."""

    cache_items: int = _setting(COUNT, "1024", "copies kept by one holder (LRU)")


@dataclass(frozen=True, slots=True, kw_only=True)
class CacheSettings(LeaseHolderSettings):
    """The cache role."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FrontendSettings(LeaseHolderSettings):
    """A frontend."""

    currency: str = _setting(CURRENCY, "", "frontend: the sign before prices on the page")
    frontend_minimum: int = _setting(
        COUNT, "10000", "frontend: so many of all always run; an autoscaler starts the others"
    )
    supervisor: tuple[Address, ...] = _setting(
        SUPERVISOR, "", "frontend: the control route of `emporium up`, which sets this"
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class ClientSettings(CommonSettings):
    """A program that makes load, breaks the store and checks it."""


Settings = CatalogSettings | OrderSettings | CacheSettings | FrontendSettings | ClientSettings
RECORDS: Final[dict[str, type[Settings]]] = {
    "catalog": CatalogSettings,
    "order": OrderSettings,
    "cache": CacheSettings,
    "frontend": FrontendSettings,
    "client": ClientSettings,
}
SETTINGS: Final = {
    name: setting for record in RECORDS.values() for name, setting in settings_of(record).items()
}
"""Every setting, by field."""
TABLE: Final = tuple(SETTINGS.values())
NAMES: Final = frozenset(setting.variable for setting in TABLE)
