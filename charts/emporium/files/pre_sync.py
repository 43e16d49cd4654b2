"""Runs before rendered manifests are applied, and does what Helm decides with `lookup`.

The INSTALLED_ variables come from a ConfigMap of the previous sync. The store is contacted only to
shrink a group, so an outage cannot block the sync that repairs it. The chart embeds this file,
which must run in the client image of every release. Its arguments are those of the voters Job.
"""

import os
import runpy
import socket
import sys
import time
from pathlib import Path

TOKEN = Path(os.environ["EMPORIUM_OPERATOR_TOKEN_FILE"])


def shrinks(group: str) -> bool:
    """Whether the installed group is larger than ROLE:NUMBER:ADDRESS,... asks for."""
    role, count, addresses = group.split(":", 2)
    if installed := os.environ.get(f"INSTALLED_{role.upper()}"):
        return int(installed) > int(count)
    # This is the first sync, but Helm or an earlier chart may have installed the store.
    return TOKEN.exists() and any(map(has_pod, addresses.split(",")[int(count) :]))


def has_pod(address: str) -> bool:
    """The headless Services also publish pods that are not ready."""
    host = f"{address.rpartition(':')[0]}."
    for _ in range(5):  # a new pod's NetworkPolicies may not apply yet
        try:
            return bool(socket.getaddrinfo(host, None))
        except OSError as error:
            if error.errno in (socket.EAI_NONAME, socket.EAI_NODATA):
                return False
        time.sleep(2)
    sys.exit(f"DNS does not answer for {host}, so it is unknown whether a group shrinks.")


def skips_switch() -> bool:
    """Whether a rotation ends although its new token was never published."""
    prepared = os.environ.get("INSTALLED_PREPARED_GENERATIONS")
    if not prepared or prepared != os.environ.get("FINAL_GENERATIONS"):
        return False
    accepted = TOKEN.parent.with_name("accepted").glob("*-token")
    return any(len(each.read_bytes().splitlines()) > 1 for each in accepted)


def main() -> None:
    """Exit with an error if the sync must not continue."""
    old, new = os.environ.get("INSTALLED_IMAGES"), os.environ.get("FINALIZED_IMAGES")
    level = os.environ.get("FINALIZED_LEVEL", "true")
    raises = level == "true" or int(level) > int(os.environ.get("INSTALLED_LEVEL", "0"))
    if raises and old and new and old != new:
        sys.exit(
            f"upgrade.finalize is {level}, but this sync replaces {old} with {new}. Finalizing"
            " cannot be undone, so sync with upgrade.finalize=false first, and check the store."
        )
    if "INSTALLED_PRIVATE" in os.environ and "PRIVATE_IS_SET" not in os.environ:
        sys.exit(
            "private is not set, but the installed store is private. Set private=true. To make the"
            " store public, set private=false."
        )
    if skips_switch():
        sys.exit(
            "secrets.tokenRotation goes from prepare to none, which would revoke the only token"
            " that clients have. Sync with secrets.tokenRotation=switch first, and give them the"
            " new token. To revoke a leaked token now, increase its generation again."
        )
    sys.argv[1:] = filter(shrinks, sys.argv[1:])
    if sys.argv[1:]:
        if "NEEDS_CA" in os.environ and not TOKEN.with_name("https-ca.crt").exists():
            sys.exit("The store's CA does not exist yet. Change TLS and sizes in separate syncs.")
        print("Removing voters. If this fails, first repair or upgrade the store at its old size.")
        runpy.run_module("emporium.admin.voters", run_name="__main__")
    else:
        print("No group shrinks.")


if __name__ == "__main__":
    main()
