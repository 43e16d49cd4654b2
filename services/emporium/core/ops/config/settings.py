"""Reads and validates the settings from the environment, and returns them as a frozen record.

All names begin with `EMPORIUM_`. An unknown name with this prefix is rejected with a suggestion, so
a typo never silently leaves a default in effect. An empty value counts as unset. Every role accepts
every setting, so that one environment can serve a whole store, and validates only the settings that
it reads. Times are in milliseconds unless the name has another unit.

The records are defined in `setting_records` and exported from here.
"""

import contextlib
import difflib
from collections.abc import Mapping
from itertools import combinations, permutations
from pathlib import Path
from typing import Any

from emporium.core.contracts.rules.price_decimals import DEFAULT_DECIMALS
from emporium.core.ops.config.setting_kinds import (
    LAST_PORT,
    PREFIX,
    Address,
    Kind,
    Setting,
    default_addresses,
)
from emporium.core.ops.config.setting_records import (
    AS_THE_EDITION,
    CONNECTED_TO,
    LOOPBACK,
    MODES,
    NAMES,
    RECORDS,
    ROLES,
    SETTINGS,
    TABLE,
    WAITERS_KEPT_FREE,
    CacheSettings,
    CatalogSettings,
    ClientSettings,
    CommonSettings,
    FrontendSettings,
    LeaseHolderSettings,
    OrderSettings,
    ReplicaSettings,
    Settings,
    Tls,
    settings_of,
)
from emporium.core.ops.config.store_variable import STORE_VARIABLE
from emporium.core.ops.errors import SettingsError
from emporium.core.replication.settings import GROUP_SIZES

__all__ = [
    "AS_THE_EDITION",
    "CONNECTED_TO",
    "LAST_PORT",
    "LOOPBACK",
    "MODES",
    "NAMES",
    "PREFIX",
    "RECORDS",
    "ROLES",
    "SETTINGS",
    "TABLE",
    "WAITERS_KEPT_FREE",
    "Address",
    "CacheSettings",
    "CatalogSettings",
    "ClientSettings",
    "CommonSettings",
    "FrontendSettings",
    "Kind",
    "LeaseHolderSettings",
    "OrderSettings",
    "ReplicaSettings",
    "Setting",
    "Settings",
    "Tls",
    "default_addresses",
    "read",
    "settings_of",
]

_ADJACENT = {
    "secrets": "secret",
    **{f"{rank}_tokens": f"{rank}-token" for rank in ("manage", "sell", "read")},
    "https_cert_file": "https.crt",
    "https_key_file": "https.key",
    "https_ca_file": "https-ca.crt",
    "frontend_minimum_file": "frontend-minimum",
}
_IGNORED = (STORE_VARIABLE, f"{PREFIX}DEPRECATED_METRICS")
"""Variables that a process accepts without reading them. The second is a retired setting, which the
previous release accepts, so a store's run.json or environment may hold it."""


def read(environ: Mapping[str, str], role: str = "") -> Settings:
    """Read the settings of `role`, which defaults to EMPORIUM_ROLE.

    Raises SettingsError, naming the setting, its value and what is allowed.
    """
    return _Reader(environ).read(role)


def _adjacent_files(environ: Mapping[str, str]) -> dict[str, str]:
    """Return defaults for the settings that name files, from the files in the operator token's
    directory.

    `emporium up`, the Helm chart and Compose rely on these defaults instead of setting the
    variables. A file must have the same owner as the operator token, since other users may be able
    to create files in that directory.
    """
    operator = environ.get(SETTINGS["operator_tokens"].variable, "").strip()
    found = {}
    for name, file in _ADJACENT.items() if operator else ():
        variable, path = SETTINGS[name].variable, Path(operator).parent / file
        with contextlib.suppress(OSError, ValueError):
            trusted = path.lstat().st_uid == Path(operator).lstat().st_uid
            if trusted and not environ.get(variable, "").strip() and not path.samefile(operator):
                found[variable] = str(path)
    named = SETTINGS["tokens_file"].variable
    # This file may be created later, so `_named_tokens` checks its owner at each load instead.
    if operator and not environ.get(named, "").strip():
        found[named] = str(Path(operator).parent / "tokens")
    return found


class _Reader:
    """Reads one environment. `values` are the fields that are known so far."""

    def __init__(self, environ: Mapping[str, str]) -> None:
        self._environ = {**environ, **_adjacent_files(environ)}
        self.values: dict[str, Any] = {}

    def read(self, role: str) -> Settings:
        """Read and validate the role's settings."""
        self._refuse_unknown()
        if self._text("role") or not role:
            self._take("role")
        if role and self.values.get("role", role) != role:
            raise self._refused("role", f"{role}, the role of this process")
        self.values["role"] = role or self.values["role"]
        if self.values["role"] not in ROLES:
            raise SettingsError(f"{role!r} is not a role; allowed: {', '.join(ROLES)}")
        record = RECORDS[self.values["role"]]
        for name in settings_of(record):
            if name not in self.values:
                self._take(name)
        self._check_addresses()
        self._check_ports()
        self._check_times()
        self._check_secrets()
        self._check_encryption()
        self._check_tokens()
        self._check_private()
        self._check_stores()
        self._check_decimals()
        return record(**self.values)

    def _text(self, name: str) -> str:
        return self._environ.get(SETTINGS[name].variable, "").strip()

    def _take(self, name: str) -> None:
        """Parse one field from its variable or its default, and store it in `values`."""
        setting, text = SETTINGS[name], self._text(name)
        if not text and setting.derived is not None:
            self.values[name] = setting.derived(self.values)
            return
        try:
            self.values[name] = setting.kind.parse(text or setting.default)
        except UnicodeError as problem:
            raise SettingsError(f"{setting.variable} is {text!r}: {problem}") from problem
        except (ValueError, KeyError, OSError) as problem:
            raise self._refused(name, setting.kind.allowed) from problem

    def _refused(self, name: str, allowed: str) -> SettingsError:
        """The error for an invalid value, naming the setting, the value and the allowed values."""
        setting, text = SETTINGS[name], self._text(name)
        unset = f"{setting.default} by default" if setting.default else "not set"
        return SettingsError(
            f"{setting.variable} is {repr(text) if text else unset}; allowed: {allowed}"
        )

    def _refuse_unknown(self) -> None:
        """Reject unknown `EMPORIUM_` names, which are typos or settings of a newer release."""
        for name in sorted(self._environ):
            if name.startswith(PREFIX) and name not in NAMES and name not in _IGNORED:
                near = difflib.get_close_matches(name, sorted(NAMES), n=1, cutoff=0.7)
                hint = f"; did you mean {near[0]}?" if near else ""
                raise SettingsError(f"unknown setting {name}{hint}")

    # --- rules between settings ---

    def _check_addresses(self) -> None:
        """Check that each group has 1, 3 or 5 replicas, and that the id of a replica or cache is in
        its role's address list. A frontend's or client's id need not be listed, since the pods of a
        Kubernetes Deployment have no ordinal."""
        for group in ("catalog", "order"):
            if len(self.values[group]) not in GROUP_SIZES:
                raise self._refused(group, "1, 3 or 5 addresses")
        role = self.values["role"]
        if self.values["cache_mode"] != "server":
            if role == "cache":
                raise self._refused("cache_mode", "server, the only mode with a cache process")
            self.values["cache"] = ()
        if role in CONNECTED_TO and self.values["replica"] >= len(self.values[role]):
            last = len(self.values[role]) - 1
            raise self._refused("replica", f"0 to {last}, an ID in {SETTINGS[role].variable}")

    def _check_ports(self) -> None:
        """Check that the public, internal, health and HTTPS ports are distinct and in range."""
        internal, health = self.values["internal_offset"], self.values["health_offset"]
        if internal == health:
            raise self._refused("health_offset", f"any offset but {internal}, the internal one")
        https = self.values["https_offset"] if self.values["https_cert_file"] else 0
        if https in (internal, health):
            allowed = f"any offset but {internal} and {health}, the internal and health offsets"
            raise self._refused("https_offset", allowed)
        highest = LAST_PORT - max(internal, health, https)
        if self.values["port"] > highest:
            raise SettingsError(
                f"{SETTINGS['port'].variable} is {self.values['port']}; allowed: at most {highest},"
                " so that the process's other ports fit above it"
            )

    def _check_times(self) -> None:
        """Check that the failure timeout spans at least four heartbeats and at least two leases."""
        timeout = self.values["failure_timeout_ms"]
        of = f"of {SETTINGS['failure_timeout_ms'].variable} {timeout}"
        if self.values["heartbeat_interval_ms"] * 4 > timeout:
            raise self._refused("heartbeat_interval_ms", f"at most {timeout // 4}, a quarter {of}")
        if self.values["lease_ms"] * 2 > timeout:
            raise self._refused("lease_ms", f"at most {timeout // 2}, half {of}")

    def _check_stores(self) -> None:
        """Check that automatic restocking can only add units, and that `fail_store` names an
        existing order replica."""
        if self.values.get("restock_below", 0) > (level := self.values.get("restock_level", 0)):
            raise self._refused("restock_below", f"at most {level}, the restock level")
        failing, orders = self.values.get("fail_store"), len(self.values["order"])
        if failing and failing[0] >= orders:
            raise self._refused("fail_store", f"order-0 to order-{orders - 1}")

    def _check_decimals(self) -> None:
        """Reject non-default decimal places in the course editions, because their routes, items and
        logs have a fixed price format."""
        edition, decimals = self.values["edition"], self.values["price_decimals"]
        if decimals != DEFAULT_DECIMALS and edition in {"bookstore", "stocks", "toys"}:
            allowed = f"2 in the edition {edition}; use the edition shop for other currencies"
            raise self._refused("price_decimals", allowed)

    def _check_tokens(self) -> None:
        """Reject a token that two access levels share, because a holder of the lower level would
        get the higher level's access."""
        ranked = ("operator_tokens", "manage_tokens", "sell_tokens", "read_tokens")
        for higher, lower in combinations(ranked, 2):
            if set(self.values[lower]) & set(self.values[higher]):
                other = SETTINGS[higher].variable
                raise self._refused(lower, f"a token that differs from every token in {other}")

    def _check_private(self) -> None:
        if self.values["private"] and self.values["faults"]:
            allowed = f"false in a store with {PREFIX}PRIVATE, because it opens every route"
            raise self._refused("faults", allowed)

    def _check_encryption(self) -> None:
        """Check that a server has the TLS files that its settings need. Client jobs are exempt,
        because they get the servers' settings without serving anything themselves."""
        if self.values["role"] == "client":
            return
        for name, other in permutations(("https_cert_file", "https_key_file")):
            if self.values[other] and not self.values[name]:
                raise self._refused(name, f"the PEM file that belongs to {self.values[other]}")
        if not self.values["plain_http"] and not self.values["https_cert_file"]:
            raise self._refused("plain_http", f"true, unless {PREFIX}HTTPS_CERT_FILE is set")
        if self.values["tls_mode"] != "require" and not self.values["tls_cert_file"]:
            raise self._refused("tls_mode", f"no value, unless {PREFIX}TLS_CERT_FILE is set")

    def _check_secrets(self) -> None:
        """Check that a process without a peer secret listens only on loopback, and that the three
        TLS files are set together or not at all."""
        host = self.values["host"]
        if not self.values["secrets"] and host not in LOOPBACK:
            raise self._refused("secrets", f"a secret file, which is required to listen on {host}")
        files = ("tls_cert_file", "tls_key_file", "tls_ca_file")
        missing = [name for name in files if not self.values[name]]
        if 0 < len(missing) < len(files):
            raise self._refused(missing[0], SETTINGS[missing[0]].kind.allowed)
