"""`python -m emporium.admin.smoke`: a read-only health check of a store.

It waits until no frontend shows a problem that blocks a rollout, and an item can be read through
both `/v1` and the edition's own route. It then waits until the archive, if there is one, is up to
date and verified. Settings come from the environment.

The exit status is 0 if the store is healthy. Otherwise it is 1, and the problems are printed.
"""

import argparse
import os
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, Final

import msgspec

from emporium.admin.public_ports import PublicPorts
from emporium.client._paths import path_to
from emporium.client._transports.tls import trusting
from emporium.client.addresses import direct_request
from emporium.client.shops import shop_of
from emporium.contracts.edition import SHOP
from emporium.core.contracts.health.kinds import BLOCKS_ROLLOUT
from emporium.core.contracts.health.store_health import HealthProblem
from emporium.core.ops.config import settings
from emporium.core.ops.errors import SettingsError

DEADLINE_S: Final = 120.0
ANSWER_S: Final = 6.0
POLL_S: Final = 0.5
_ARCHIVE_KINDS: Final = ("archive", "archive_lag")

Get = Callable[[str], Any]
"""A function that fetches a path from a frontend, and returns the decoded JSON. Raises OSError or
ValueError."""


def find_problems(get: Get) -> list[str]:
    """The reasons why a store isn't healthy; empty when it is."""
    problems: list[str] = []
    try:
        cluster = get("/v1/cluster")
        problems = problems_in(cluster)
        items = get("/v1/items")["items"]
        if not items and cluster.get("edition") == SHOP:
            return problems
        if not items:
            return [*problems, "the store has no items"]
        item = str(items[0]["item"])
        get(path_to("/v1/items/{}", item, read="linearizable"))
        path = path_to(item_route(cluster.get("edition", "")) + "{}", item)
        if "error" in get(path):  # the course designs' toy stores return errors with status 200
            problems.append(f"{path} did not return the item")
    except (OSError, ValueError, KeyError, TypeError) as error:
        return [*problems, f"frontend request failed: {error}"]
    return problems


def item_route(edition: str) -> str:
    """The path prefix of an edition's item lookup route."""
    return "/lookup/" if edition == "bookstore" else shop_of(edition).items


def problems_in(cluster: Mapping[str, Any]) -> list[str]:
    """The problems in a `/v1/cluster` response. The archive is checked separately."""
    found = _blocking(cluster)
    return [_describe(each) for each in found if each.kind not in _ARCHIVE_KINDS]


def _blocking(cluster: Mapping[str, Any]) -> list[HealthProblem]:
    """List the problems in a `/v1/cluster` response that block a rollout."""
    problems = msgspec.convert(cluster["health"]["problems"], list[HealthProblem])
    return [each for each in problems if each.severity in BLOCKS_ROLLOUT]


def _describe(problem: HealthProblem) -> str:
    return f"{problem.text}. {problem.remedy}".rstrip()


def wait_until_healthy(get: Get, seconds: float) -> list[str]:
    """Check until there is no problem or the time is over. Returns the remaining problems."""
    until = time.monotonic() + seconds
    while (problems := find_problems(get)) and time.monotonic() < until:
        time.sleep(POLL_S)
    return problems


def _archive_state(get: Get) -> tuple[str, int | None] | None:
    """Return the archive's problems as text, and the time of its last verification in ms since
    1970. None if the store has no archive."""
    try:
        cluster = get("/v1/cluster")
        for replica in cluster["replicas"]:
            if replica.get("leading") and "archive_problem" in replica:
                found = " ".join(map(_describe, _blocking(cluster)))
                return found, replica.get("archive_verified_at")
    except (OSError, ValueError, KeyError, TypeError) as error:
        return f"frontend request failed: {error}", None
    # The chart sets this variable if the store has an archive. The status alone cannot show that,
    # because a new leader takes a while to report on its archive.
    if os.environ.get("STORE_HAS_ARCHIVE"):
        return "the catalog's leader does not report it", None
    return None


def _check_archive(get: Get, until: float) -> bool:
    """Wait for a verified archive, and print the result. An unfinished verification is no failure,
    because it can take longer than any deadline."""
    while state := _archive_state(get):
        problem, verified_ms = state
        if verified_ms and not problem:
            verified = datetime.fromtimestamp(verified_ms / 1000, UTC)
            print(f"archive: up to date, verified at {verified:%Y-%m-%dT%H:%M:%SZ}")
            break
        if time.monotonic() >= until:
            print(f"archive: {problem or 'up to date, but it has not been verified yet'}")
            return not problem
        time.sleep(POLL_S)
    return True


def main(arguments: Sequence[str]) -> int:
    """Check every configured frontend, and return the exit status."""
    parser = argparse.ArgumentParser(
        prog="emporium.admin.smoke",
        description="Wait until every frontend reports a healthy store and serves an item,"
        " and until the archive, if any, is up to date and verified."
        " Reads its settings from EMPORIUM_ variables and changes no data.",
    )
    parser.add_argument(
        "--seconds",
        type=float,
        default=DEADLINE_S,
        help="time to wait for a healthy store, in seconds (default: %(default)g)",
    )
    seconds = parser.parse_args(arguments).seconds
    try:
        found = settings.read(os.environ, "client")
        ports = PublicPorts.of(found)
    except SettingsError as error:
        print(error.detail, file=sys.stderr)
        return 1
    with trusting(ports.ca_file):
        return _check(found, ports, time.monotonic() + seconds)


def _check(found: settings.CommonSettings, ports: PublicPorts, until: float) -> int:
    healthy = True
    for address in found.frontend:
        left_s = max(0.0, until - time.monotonic())
        problems = wait_until_healthy(getter(ports.url(address), found.operator_token), left_s)
        for line in problems or ["the store is healthy"]:
            print(f"{address}: {line}")
        healthy = healthy and not problems
    if healthy and found.frontend:
        healthy = _check_archive(getter(ports.url(found.frontend[0]), found.operator_token), until)
    return 0 if healthy else 1


def getter(base: str, token: str = "") -> Get:
    """A function that reads JSON from one frontend, given by its base URL."""
    headers = {"Authorization": f"Bearer {token}"} if token else {}

    def get(path: str) -> Any:
        answer = direct_request("GET", f"{base}{path}", timeout=ANSWER_S, headers=headers)
        answer.raise_for_status()
        return answer.json()

    return get


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
