"""Runs before rendered manifests are applied, and does what Helm decides with `lookup`.

The INSTALLED_ variables come from a ConfigMap of the previous sync. Only a shrink needs the store
to respond, so an outage cannot block the sync that repairs it. The chart embeds this file, which
must also run in the previous release's client image. Its arguments are those of the voters Job.
"""

import os
import re
import runpy
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection, HTTPException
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


def running_version(address: str) -> str:
    """The version of the process with this public address; empty if it does not respond."""
    host, _, port = address.rpartition(":")
    health_port = int(port) + int(os.environ["EMPORIUM_HEALTH_OFFSET"])
    for _ in range(3):  # a new pod's NetworkPolicies may not apply yet
        try:
            with closing(HTTPConnection(f"{host}.", health_port, timeout=2)) as connection:
                connection.request("GET", "/metrics")
                metrics = connection.getresponse().read().decode(errors="replace")
        except (OSError, HTTPException) as error:
            if getattr(error, "errno", None) in (socket.EAI_NONAME, socket.EAI_NODATA):
                break
            time.sleep(2)
        else:
            if found := re.search(r'emporium_build_info{version="(\d+\.\d+\.\d+)', metrics):
                return found[1]
            return "0.1.0" if "# TYPE emporium_" in metrics else ""  # 0.1.0 lacks that metric
    return ""


def check_full_stop() -> None:
    """Exit if an outdated process runs. The record cannot tell, because a tag may be anything."""
    names = ("EMPORIUM_CATALOG", "EMPORIUM_ORDER", "EMPORIUM_CACHE", "EMPORIUM_FRONTEND")
    addresses = [each for name in names for each in os.environ.get(name, "").split(",") if each]
    oldest = [*map(int, os.environ["OLDEST_RELEASE"].split("."))]
    with ThreadPoolExecutor(len(addresses)) as pool:
        for address, version in zip(addresses, pool.map(running_version, addresses), strict=True):
            if version and [*map(int, version.split("."))] < oldest:
                pod = address.partition(".")[0]
                sys.exit(f"{pod} runs version {version}. {os.environ['FULL_STOP_ADVICE']}")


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
    if "INSTALLED_PRIVATE" in os.environ and "PUBLIC_BY_DEFAULT" in os.environ:
        sys.exit(
            "private is not set, but the installed store is private. Set private=true. To make the"
            " store public, set private=false."
        )
    if (archive := os.environ.get("INSTALLED_ARCHIVE")) and "NO_ARCHIVE_BY_DEFAULT" in os.environ:
        sys.exit(
            f"archive.url is not set, but the installed store archives to {archive}. Set it. To end"
            " the archive, set acknowledge.noArchive=true."
        )
    if skips_switch():
        sys.exit(
            "secrets.tokenRotation goes from prepare to none, which would revoke the only token"
            " that clients have. Sync with secrets.tokenRotation=switch first, and give them the"
            " new token. To revoke a leaked token now, increase its generation again."
        )
    check_full_stop()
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
