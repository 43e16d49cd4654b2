"""Changes the voters of a running group, one at a time (PROTOCOL 1.5).

    python -m emporium.admin.voters order:5:HOST:PORT,HOST:PORT,...

makes the replicas 0 to 4 of a group its voters, and no others; the chart runs it when the number of
replicas changes. The list has the address of every possible replica, in id order.

Each change is sent to the leader, and retried until the leader confirms the new voter set. Retries
are safe, even after a failover, because the request is idempotent.
"""

import argparse
import os
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from http import HTTPStatus
from typing import Final

import requests

from emporium.admin.public_ports import PLAIN, PublicPorts
from emporium.client._paths import path_to
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.config import settings
from emporium.core.ops.errors import SettingsError

PAUSE_S: Final = 0.1
ANSWER_S: Final = 6.0
DEADLINE_S: Final = 240.0
ASK_ANOTHER: Final = (HTTPStatus.MISDIRECTED_REQUEST, HTTPStatus.SERVICE_UNAVAILABLE)
ASK_AGAIN: Final = (HTTPStatus.ACCEPTED, HTTPStatus.CONFLICT)
MALFORMED: Final = 2


class VoterChangeError(Exception):
    """A membership change was rejected or timed out. The message gives the reason, and `status`
    the HTTP status of a rejection."""

    def __init__(self, *args: object, status: int = 0) -> None:
        super().__init__(*args)
        self.status = status


@dataclass(frozen=True, slots=True)
class Group:
    """A running group, with the public addresses (host:port) of its replicas. `report` is called
    whenever the reason for waiting changes."""

    addresses: tuple[str, ...]
    token: str
    report: Callable[[str], None] = lambda _: None
    ports: PublicPorts = PLAIN

    def change(self, replica: int, seconds: float, *, voter: bool) -> list[int]:
        """Make `replica` a voter, or a learner. Returns the ids of the voters when that is
        committed. Raises VoterChangeError when it is rejected or not done after `seconds`."""
        deadline, last = time.monotonic() + seconds, ""
        while True:
            voters, reason = self._ask(replica, voter=voter)
            if voters:
                return voters
            if time.monotonic() > deadline:
                raise VoterChangeError(f"timed out after {seconds:g} s: {reason}")
            if reason != last:
                self.report(reason)
                last = reason
            time.sleep(PAUSE_S)

    def _ask(self, replica: int, *, voter: bool) -> tuple[list[int], str]:
        """Send the change to each replica until the leader responds. Returns the voters if the
        change is committed, and otherwise the reason for waiting. Raises VoterChangeError if it is
        rejected."""
        reason = f"no replica is reachable{' over HTTPS' if self.ports.ca_file else ''}"
        for address in self.addresses:
            try:
                answer = self.ports.request(
                    "PUT" if voter else "DELETE",
                    address,
                    path_to("/v1/voters/{}", replica),
                    headers={"Authorization": f"Bearer {self.token}"},
                    timeout=ANSWER_S,
                )
                body = answer.json()
            except requests.exceptions.SSLError as error:
                reason = f"TLS with {address} failed: {error}"
                continue
            except OSError, ValueError:
                continue
            if answer.status_code == HTTPStatus.OK:
                return list(body["voters"]), ""
            reason = str(body.get("detail", f"replica {replica}: the change is not committed yet"))
            if answer.status_code in ASK_AGAIN:
                break
            if answer.status_code not in ASK_ANOTHER:
                raise VoterChangeError(reason, status=answer.status_code)
        return [], reason

    def match(self, count: int, seconds: float) -> list[int]:
        """Make the replicas with ids below `count` the only voters. Returns their ids. Raises
        VoterChangeError."""
        deadline = time.monotonic() + seconds
        voters: list[int] = []
        for replica in (*range(count), *reversed(range(count, len(self.addresses)))):
            left_s = max(0.0, deadline - time.monotonic())
            voters = self.change(replica, left_s, voter=replica < count)
        return voters


def _wanted(text: str) -> tuple[str, int, tuple[str, ...]]:
    role, _, rest = text.partition(":")
    count, _, listed = rest.partition(":")
    addresses = tuple(filter(None, listed.split(",")))
    if role not in GROUPS or not count.isdecimal() or not 0 < int(count) <= len(addresses):
        raise argparse.ArgumentTypeError(
            f"expected ROLE:NUMBER:ADDRESS,... with at least NUMBER addresses, got {text!r}"
        )
    return role, int(count), addresses


def main(arguments: Sequence[str]) -> int:
    """Resize each named group. Returns 0 on success, 1 on failure and 2 for invalid settings."""
    parser = argparse.ArgumentParser(
        prog="emporium.admin.voters",
        description="Resize running groups by adding or removing one voter at a time.",
    )
    parser.add_argument(
        "groups",
        metavar="ROLE:NUMBER:ADDRESS,...",
        type=_wanted,
        nargs="+",
        help="group, target number of voters, and all replica addresses in ID order",
    )
    parser.add_argument(
        "--seconds",
        type=float,
        default=DEADLINE_S,
        help="time limit for all changes, in seconds (default: %(default)g)",
    )
    options = parser.parse_args(arguments)
    try:
        found = settings.read(os.environ, "client")
        ports = PublicPorts.of(found)
    except SettingsError as error:
        print(error.detail, file=sys.stderr)
        return MALFORMED
    until = time.monotonic() + options.seconds
    for role, count, addresses in options.groups:
        try:
            group = Group(addresses, found.operator_token, print, ports)
            voters = group.match(count, until - time.monotonic())
        except VoterChangeError as error:
            print(f"{role}: {error}", file=sys.stderr)
            return 1
        print(f"{role}: the voters are {', '.join(map(str, voters))}")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
