"""The table of all settings: one frozen record per role.

A new setting needs a field here, a line in the Helm chart, and a run of `make docs`. `emporium up`
accepts and remembers it, unless `_SCOPES` says otherwise.
"""

from collections.abc import Callable, Mapping
from dataclasses import MISSING, dataclass, field, fields, replace
from fnmatch import fnmatchcase
from functools import cache
from typing import Any, Final, cast

from emporium.contracts.edition import SHOP
from emporium.core.contracts.rules.price_decimals import DEFAULT_DECIMALS, MAX_DECIMALS
from emporium.core.contracts.rules.revision import with_store_delay
from emporium.core.ops.config.archive_target import TARGET
from emporium.core.ops.config.setting_kinds import (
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
from emporium.core.ops.config.token_files import MAX_TOKENS
from emporium.core.replication.election.policies import policy_of
from emporium.core.replication.settings import CoreSettings

_ADDRESS_WAIT_MS = 35_000.0  # a cluster caches DNS answers for up to 30 s
_DEFERRED_CHARACTERS = 4_096  # about 25 single orders
_SPARE_AFTER_MS = 25.0
ROLES: Final = ("frontend", "cache", "catalog", "order", "client")
MODES: Final = ("primary-backup", "leader", "raft")
CONNECTED_TO: Final = ("catalog", "order", "cache")  # the roles that others open streams to
LOOPBACK: Final = ("127.0.0.1", "localhost", "::1")
# As the restock interval, this value means that the edition's own interval applies.
AS_THE_EDITION: Final = -1
# This many request threads never wait for a replica, so that the process can still respond while
# all its other threads are waiting (PROTOCOL 5.1).
WAITERS_KEPT_FREE: Final = 2
# The patterns of setting names for each `Setting.scope`, which says how `emporium up` treats a
# setting. The first match applies, and the default is "store".
_SCOPES: Final = {
    "machine": "ARCHIVE HTTPS_CERT_FILE HTTPS_KEY_FILE HTTPS_OFFSET",
    "data": "EDITION DIALECT PRICE_DECIMALS MODE CATALOG_MODE ORDER_MODE ITEMS_*",
    "run": "FAULTS FAIL_STORE STORE_DELAY_MS",
    "launcher": "ROLE ID HOST PORT CATALOG ORDER CACHE FRONTEND FRONTEND_MINIMUM SUPERVISOR"
    " REVISION LOCK_WAIT_MS PLAIN_HTTP TLS_MODE *_OFFSET *_DIR *_FILE",
}


# --- helpers that define a setting ---


def _setting[T](
    kind: Kind[T],
    default: str,
    meaning: str,
    derived: Callable[[Mapping[str, Any]], T] | None = None,
    *,
    name: str = "",
    secret: bool = False,
    optional: bool = False,
    default_text: str = "",
) -> T:
    """Define a dataclass field for a setting. `name` defaults to the field's name in upper case.
    Secrets are omitted from `repr`. The constructor does not require an `optional` field."""
    made = Setting(kind, default, meaning, derived, name, default_text)
    value = kind.parse(default) if optional else MISSING
    return cast("T", field(default=value, repr=not secret, metadata={"setting": made}))


def _addresses(role: str, count: int) -> tuple[Address, ...]:
    meaning = f"comma-separated public addresses of the {role} processes, in ID order"
    default = default_addresses(role, count)
    return _setting(
        ADDRESSES, "", meaning, lambda _: default, default_text=", ".join(map(str, default))
    )


def _pem_file(name: str, meaning: str) -> str:
    default = f"{name} beside the operator token"
    return _setting(file("an existing PEM file"), "", meaning, optional=True, default_text=default)


def _on_in_shop(meaning: str, *, optional: bool = False) -> bool:
    return _setting(
        FLAG,
        "false",
        meaning,
        lambda values: values["edition"] == SHOP,
        optional=optional,
        default_text="true in the shop edition, otherwise false",
    )


def settings_of(record: type) -> dict[str, Setting[object]]:
    """Return the `Setting` definition of each field of the dataclass `record`, by field name."""
    found = {}
    for each in fields(record):
        setting = each.metadata["setting"]
        name = setting.name or each.name.upper()
        found[each.name] = replace(setting, name=name, scope=_scope_of(name))
    return found


@cache
def _scope_of(name: str) -> str:
    for scope, patterns in _SCOPES.items():
        if any(fnmatchcase(name, pattern) for pattern in patterns.split()):
            return scope
    return "store"


# --- the records ---


@dataclass(frozen=True, slots=True)
class Tls:
    """The PEM files for TLS on the internal port."""

    cert_file: str
    key_file: str
    ca_file: str


@dataclass(frozen=True, slots=True, kw_only=True)
class CommonSettings:
    """The settings of every role."""

    role: str = _setting(
        choice(*ROLES),
        "",
        "role of this process, which must match the command",
        default_text="the command's role",
    )
    replica: int = _setting(
        ORDINAL,
        "0",
        "ID of this process within its role, or a pod name that ends in the ID",
        name="ID",
    )
    allowed_hosts: tuple[str, ...] = _setting(
        HOST_NAMES,
        "",
        "comma-separated host names to accept from a reverse proxy on loopback",
        optional=True,
    )
    catalog: tuple[Address, ...] = _addresses("catalog", 3)
    order: tuple[Address, ...] = _addresses("order", 3)
    cache: tuple[Address, ...] = _addresses("cache", 1)  # none unless the cache mode is server
    frontend: tuple[Address, ...] = _addresses("frontend", 1)
    host: str = _setting(
        HOST,
        "127.0.0.1",
        "address to listen on",
        own_host,
        default_text="127.0.0.1, or ::1 if the role's address list has it for this ID",
    )
    port: int = _setting(
        PORT,
        "",
        "port on which this process serves clients",
        own_port,
        default_text="from the role's address list",
    )
    internal_offset: int = _setting(
        OFFSET, "1000", "offset of the internal port from the public port"
    )
    health_offset: int = _setting(OFFSET, "2000", "offset of the health port from the public port")
    output_dir: str = _setting(
        TEXT,
        "",
        "directory for the activity log, the audit log and the replicas' CSV files",
        default_text="none",
    )
    edition: str = _setting(
        MODULE,
        "bookstore",
        "edition: shop, bookstore, stocks, toys or a package on the Python path",
    )
    dialect: str = _setting(
        WORD,
        "course",
        "response format of the edition's own routes; stocks also has 002, and toys 003 and 004",
    )
    currency: str = _setting(CURRENCY, "", "currency sign in the web UI, which item files must fit")
    price_decimals: int = _setting(
        whole(0, MAX_DECIMALS),
        str(DEFAULT_DECIMALS),
        "decimal places of the currency, such as 0 for yen; an existing store keeps its value",
        optional=True,
    )
    mode: str = _setting(choice(*MODES), "primary-backup", "leader election mode of both groups")
    catalog_mode: str = _setting(
        choice(*MODES),
        "",
        "leader election mode of the catalog group",
        common_mode,
        default_text="the mode set for both groups",
    )
    order_mode: str = _setting(
        choice(*MODES),
        "",
        "leader election mode of the order group",
        common_mode,
        default_text="the mode set for both groups",
    )
    cache_mode: str = _setting(
        choice("server", "frontend", "off"),
        "server",
        "cache items in a cache server, in each frontend, or not at all",
    )
    heartbeat_interval_ms: int = _setting(
        TIME, "250", "heartbeat interval in ms, at most a quarter of the failure timeout"
    )
    failure_timeout_ms: int = _setting(
        TIME,
        "",
        "time in ms after which an unresponsive replica counts as failed; it grows while a "
        "whole group is slow",
        lambda values: 4 * int(values["heartbeat_interval_ms"]),
        default_text="4 heartbeat intervals",
    )
    lease_ms: int = _setting(
        TIME,
        "",
        "duration of cache and leader leases in ms, at most half the failure timeout",
        lambda values: min(400, values["failure_timeout_ms"] // 2),
        default_text="half the failure timeout, at most 400",
    )
    request_timeout_ms: int = _setting(
        TIME, "5000", "timeout of a client request in ms, including retries"
    )
    threads: int = _setting(whole(4, 512), "16", "number of request threads")
    waiting_requests: int = _setting(
        whole(0, 100_000), "10000", "maximum number of requests in each queue"
    )
    patience_ms: int = _setting(
        TIME,
        "",
        "maximum queue wait of a request in ms",
        lambda values: int(values["request_timeout_ms"]) // 2,
        default_text="half the request timeout",
    )
    faults: bool = _setting(
        FLAG, "false", "allow every request, including fault injection, without a token"
    )
    secrets: tuple[str, ...] = _setting(
        secret_lines(2),
        "",
        "file with the peer secret; only a course edition on loopback runs without one",
        name="SECRET_FILE",
        default_text="secret beside the operator token",
        secret=True,
    )
    operator_tokens: tuple[str, ...] = _setting(
        secret_lines(MAX_TOKENS),
        "",
        "file with the token for operator routes",
        name="OPERATOR_TOKEN_FILE",
        secret=True,
    )
    sell_tokens: tuple[str, ...] = _setting(
        secret_lines(MAX_TOKENS),
        "",
        "file with the token that places, confirms and cancels orders",
        name="SELL_TOKEN_FILE",
        default_text="sell-token beside the operator token",
        secret=True,
        optional=True,
    )
    read_tokens: tuple[str, ...] = _setting(
        secret_lines(MAX_TOKENS),
        "",
        "file with the token that reads orders and the event feed",
        name="READ_TOKEN_FILE",
        default_text="read-token beside the operator token",
        secret=True,
        optional=True,
    )
    orders_private: bool = _on_in_shop("require an order's idempotency key or a token to read it")
    ordering_needs_token: bool = _on_in_shop(
        "require the sell, manage or operator token to place an order", optional=True
    )
    log_level: str = _setting(
        choice("debug", "info", "warning", "error"), "info", "minimum level of log messages"
    )
    max_body_bytes: int = _setting(
        whole(256, 16_777_216),
        "65536",
        "maximum size of a request body in bytes; larger bodies get status 413",
    )
    purchase_rate: int = _setting(
        whole(0, 1_000_000),
        "0",
        "maximum purchases per client and minute at each frontend; further purchases get status"
        " 429",
        default_text="0, no limit",
    )
    purchase_rate_by: str = _setting(
        choice("address", "key"),
        "address",
        "identify rate-limited clients by IP address or by idempotency key up to the first colon",
    )
    tls_cert_file: str = _setting(
        TLS_FILE, "", "PEM certificate for TLS on the internal port; requires the key and CA files"
    )
    tls_key_file: str = _setting(TLS_FILE, "", "PEM private key for TLS on the internal port")
    tls_ca_file: str = _setting(
        TLS_FILE, "", "PEM CA certificate that verifies peers on the internal port"
    )
    manage_tokens: tuple[str, ...] = _setting(
        secret_lines(MAX_TOKENS),
        "",
        "file with the token that edits items and orders",
        name="MANAGE_TOKEN_FILE",
        default_text="manage-token beside the operator token",
        secret=True,
        optional=True,
    )
    tokens_file: str = _setting(
        TEXT,
        "",
        "file with the hashes of named tokens; it may be created or changed at any time",
        default_text="tokens beside the operator token",
        optional=True,
    )
    https_cert_file: str = _pem_file("https.crt", "PEM certificate that enables HTTPS")
    https_key_file: str = _pem_file("https.key", "PEM private key for HTTPS")
    https_ca_file: str = _pem_file(
        "https-ca.crt",
        "PEM CA certificate that verifies the store; with it, archivers and jobs use only HTTPS",
    )
    https_offset: int = _setting(
        OFFSET, "443", "offset of the HTTPS port from the public port", optional=True
    )
    plain_http: bool = _setting(
        FLAG, "true", "serve plain HTTP on the public port; false requires HTTPS", optional=True
    )
    tls_mode: str = _setting(
        choice("accept", "prefer", "require"),
        "require",
        "step of a rolling change to internal TLS: accept it, also connect with it, or require it",
        optional=True,
    )
    private: bool = _setting(
        FLAG,
        "false",
        "require a token on every route with the store's data",
        lambda values: values["edition"] == SHOP and not values["faults"],
        optional=True,
        default_text="true in the shop edition without faults, otherwise false",
    )

    @property
    def name(self) -> str:
        """This process's name, made of its role and id, such as `catalog-0`."""
        return f"{self.role}-{self.replica}"

    @property
    def internal_port(self) -> int:
        """The port for connections between the store's processes."""
        return self.port + self.internal_offset

    @property
    def https_port(self) -> int:
        """Where HTTPS is served, if there is a certificate."""
        return self.port + self.https_offset

    @property
    def health_port(self) -> int:
        """Where health, metrics and status are served."""
        return self.port + self.health_offset

    @property
    def waiters(self) -> int:
        """How many request threads may wait for replicas at once (PROTOCOL 5.1)."""
        return self.threads - WAITERS_KEPT_FREE

    @property
    def modes(self) -> dict[str, str]:
        """The leader election mode of each replica group, by role."""
        return {"catalog": self.catalog_mode, "order": self.order_mode}

    @property
    def operator_token(self) -> str:
        """The operator token to send, which during a rotation is the old token. It is empty if no
        operator token is configured, and no token is then accepted as the operator token."""
        return "".join(self.operator_tokens[-1:])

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
        """Return the health port addresses of a role's processes, in id order."""
        return tuple(address.shifted(self.health_offset) for address in self.public(role))


@dataclass(frozen=True, slots=True, kw_only=True)
class ReplicaSettings(CommonSettings):
    """The settings that catalog and order replicas share."""

    data_dir: str = _setting(
        DATA_DIR, "", "data directory of this replica", default_text="data/ROLE-ID"
    )
    items_file: str = _setting(
        file("an existing item file"),
        "",
        "item file with the initial catalog; must be identical on all catalog replicas",
        default_text="the edition's items",
    )
    revision: str = _setting(
        TEXT,
        "",
        "a replica's deployment revision, set by the chart; the web UI shows a change as an "
        "upgrade",
    )
    lock_wait_ms: int = _setting(
        whole(0, 600_000), "10000", "maximum wait for a locked data directory in ms"
    )
    batch_entries: int = _setting(
        whole(1, 10_000),
        "256",
        "maximum log entries per replication message; a replica within one batch counts as "
        "caught up",
    )
    snapshot_entries: int = _setting(
        COUNT, "1000", "minimum log entries between snapshots, unless 4,096 sales come first"
    )
    keep_entries: int = _setting(
        whole(0, 10_000_000),
        "2000",
        "number of log entries retained before the latest snapshot, for lagging replicas",
    )
    pending_proposals: int = _setting(
        whole(1, 1_000_000),
        "1024",
        "maximum number of writes in flight; further writes are rejected as overloaded",
    )
    step_events: int = _setting(
        whole(1, 10_000), "1024", "maximum events per fsync; 1 disables group commit"
    )
    store_delay_ms: int = _setting(whole(0, 60_000), "0", "simulated storage latency in ms")
    fail_store: tuple[int, ...] = _setting(
        FAILING_STORE,
        "",
        "simulate one disk failure when the given order replica writes the given order",
    )

    @property
    def fails_at_order(self) -> int:
        """The order number at which this replica simulates a disk failure; 0 for never."""
        own = self.fail_store and self.name == f"order-{self.fail_store[0]}"
        return self.fail_store[1] if own else 0

    def core(self, data: str = "") -> CoreSettings:
        """The settings of the consensus core. `data` is a new group's initial data, as JSON."""
        # A leader may delay and batch its appends to followers that the majority does not need
        # (`spare_after_ms`). This is disabled in modes where only an up-to-date log wins votes,
        # because a lagging follower would lengthen failover there.
        may_lag = not policy_of(self.modes[self.role]).votes_gated_by_log
        own_address = self.public(self.role)[self.replica]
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
            spare_after_ms=_SPARE_AFTER_MS if may_lag else 0.0,
            deferred_characters=_DEFERRED_CHARACTERS,
            address_wait_ms=_ADDRESS_WAIT_MS if own_address.is_dns_name else 0.0,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class CatalogSettings(ReplicaSettings):
    """The settings of a catalog replica."""

    items_columns: str = _setting(
        replace(TEXT, allowed="a JSON object"),
        "",
        'JSON object that maps item fields to columns of the item file, such as {"price": '
        '"Retail EUR"}',
        optional=True,
        default_text="detected from the header row",
    )
    items_options: str = _setting(
        replace(TEXT, allowed="a JSON object"),
        "",
        "JSON object with the item file options sheet, roundPrices and ignoreColumns, "
        'such as {"ignoreColumns": ["Notes"]}',
        optional=True,
        default_text="none",
    )
    items_stock: int = _setting(
        whole(-1, 1_000_000_000),
        "-1",
        "initial stock of every item",
        optional=True,
        default_text="-1, as in the item file",
    )
    reads: str = _setting(
        choice("lease", "round"),
        "lease",
        "serve linearizable reads under the leader's lease, or after a round trip to a majority",
    )
    clock_reset: str = _setting(
        choice("auto", "manual"),
        "auto",
        "reset cluster time 15 s after a step forward of the catalog's clocks, or only with"
        " `emporium reset-clock`",
        optional=True,
    )
    refusals_mib: int = _setting(
        whole(1, 65_536),
        "64",
        "catalog memory in MiB for the rejected idempotency keys that are kept for 24 hours",
    )
    restock_interval_ms: int = _setting(
        whole(0, 3_600_000),
        "",
        "interval of automatic restocking in ms; 0 disables it",
        lambda _: AS_THE_EDITION,
        default_text="set by the edition; 0 in shop and bookstore",
    )
    restock_below: int = _setting(
        whole(1, 1_000_000),
        "1",
        "automatically restock items with fewer units than this; at most the restock level",
    )
    restock_level: int = _setting(
        whole(1, 1_000_000), "100", "stock of an item after automatic restocking"
    )
    archive: str = _setting(
        TARGET,
        "",
        "s3://BUCKET/PREFIX or directory to which an archiver continuously copies the ledger",
        optional=True,
    )

    def core(self, data: str = "") -> CoreSettings:
        """Build the consensus core's settings, including whether reads use the leader's lease."""
        return replace(ReplicaSettings.core(self, data), leased_reads=self.reads == "lease")


@dataclass(frozen=True, slots=True, kw_only=True)
class OrderSettings(ReplicaSettings):
    """The settings of an order replica."""

    order_acknowledge: str = _setting(
        choice("sold", "recorded"),
        "sold",
        "confirm a purchase once it is sold by the catalog, or once it is also recorded by the"
        " order group",
        default_text="sold; always recorded in raft mode",
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaseHolderSettings(CommonSettings):
    """The settings of a process that may cache items."""

    cache_items: int = _setting(COUNT, "1024", "maximum number of entries in each LRU cache")


@dataclass(frozen=True, slots=True, kw_only=True)
class CacheSettings(LeaseHolderSettings):
    """The settings of a cache server."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FrontendSettings(LeaseHolderSettings):
    """The settings of a frontend."""

    frontend_minimum: int = _setting(
        COUNT,
        "10000",
        "number of frontends that always run; the other listed frontends are optional",
        default_text="10000, meaning all",
    )
    frontend_minimum_file: str = _setting(
        TEXT,
        "",
        "file with a number that overrides FRONTEND_MINIMUM; it may be changed at any time",
        default_text="frontend-minimum beside the operator token",
        optional=True,
    )
    supervisor: tuple[Address, ...] = _setting(
        SUPERVISOR, "", "control address of `emporium up`, which sets it automatically"
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class ClientSettings(CommonSettings):
    """The settings of a client job, such as a load generator, a checker or an archiver."""

    archive_retention_days: int = _setting(
        whole(1, 3_650),
        "7",
        "days to keep archive objects after a base backup supersedes them",
        optional=True,
    )
    archive_base_interval_hours: int = _setting(
        whole(1, 8_760), "24", "hours between the archive's base backups", optional=True
    )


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
"""The definitions of all roles' settings, by field name."""
TABLE: Final = tuple(SETTINGS.values())
NAMES: Final = frozenset(setting.variable for setting in TABLE)
