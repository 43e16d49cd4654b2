"""Builds and reads the bootstrap entry: entry 1 of a group's log, in epoch 0 (PROTOCOL 1.8, 1.12).

It holds everything that the replicas of a group must agree on. Its chain hash is the group id.

The entry is always small. If the initial data set exceeds `bootstrap_bytes` (a restored store, or a
long list of items), the entry holds only its digest, so that the group id still covers the data.
Each replica then loads the data set from its own settings.
"""

import hashlib
import json

from emporium.core.replication import messages as m
from emporium.core.replication.log.entry_kinds import check_entry
from emporium.core.replication.log.log import chain_hash
from emporium.core.replication.membership.new_store import NEW_STORE
from emporium.core.replication.settings import CoreSettings

KEPT = ("mode", "edition")
"""Settings that are fixed when a group forms. A replica with other values cannot join it."""


OTHER_GROUP = "to change the mode, restore a backup with --mode"


class OtherGroupError(ValueError):
    """The replica was started with another mode or edition than its group was formed with."""


def bootstrap_entry(settings: CoreSettings, voters: dict[int, str]) -> m.Entry:
    """Build entry 1 of a new group. Replicas with the same voters (id → incarnation) and settings
    build identical entries."""
    contents: dict[str, object] = {
        "role": settings.role,
        "mode": settings.mode,
        "edition": settings.edition,
        "voters": sorted(voters.items()),
        "lease_ms": settings.lease_ms,
    }
    if is_large(settings):
        contents["data_digest"] = digest_of(settings.data)
    else:
        contents["data"] = json.loads(settings.data) if settings.data else {}
    command = json.dumps(contents, separators=(",", ":"), sort_keys=True)
    return m.Entry(0, 1, m.BOOTSTRAP, command, chain_hash("", 0, 1, m.BOOTSTRAP, command))


def is_large(settings: CoreSettings) -> bool:
    """Whether the data set is too large to embed in the bootstrap entry."""
    return len(settings.data.encode()) > settings.bootstrap_bytes


def other_group(bootstrap: m.Entry, settings: CoreSettings) -> str:
    """Describe how the settings differ from the bootstrap entry, or return "" if they agree. Raises
    Unsupported."""
    check_entry(bootstrap)
    formed = json.loads(bootstrap.command)
    names = [name for name in KEPT if formed[name] != getattr(settings, name)]
    if not names:
        return ""
    differences = "; ".join(
        f"{name} {getattr(settings, name)!r} is set, but the group was formed with"
        f" {name} {formed[name]!r}"
        for name in names
    )
    original = " and ".join(f"{name} {formed[name]!r}" for name in names)
    remedies = [f"to keep this store, set {original} again"]
    if names == ["mode"]:  # no restore changes an edition
        remedies.append(f"{OTHER_GROUP} as in docs/operating/scaling.md")
    return f"{differences} ({'; '.join([*remedies, NEW_STORE])})"


def digest_of(data: str) -> str:
    """The digest that identifies a data set in a bootstrap entry; 32 hex digits."""
    return hashlib.blake2b(data.encode(), digest_size=16).hexdigest()


def named_digest(bootstrap: m.Entry) -> str:
    """The digest of the entry's external data set; empty if the data set is embedded."""
    return str(json.loads(bootstrap.command).get("data_digest", ""))


def data_within(bootstrap: m.Entry) -> str:
    """The embedded data set, as JSON text. Raises KeyError if the entry has only a digest."""
    return json.dumps(json.loads(bootstrap.command)["data"])


def voters_of(bootstrap: m.Entry) -> list[tuple[int, str]]:
    """The voters (id, incarnation) with which the group was formed."""
    voters = json.loads(bootstrap.command)["voters"]
    return [(int(replica), str(name)) for replica, name in voters]
