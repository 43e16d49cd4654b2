"""Writes markers into the activity logs, to separate earlier lines from later lines.

An activity log has a line of text for each operation. A replica writes the line after the
operation, and on Kubernetes the log is read through the API server, so lines may arrive late. They
do arrive in order. To write a marker, this module sends the replica a book search for a unique
topic. The search is logged after everything that the replica applied before. Once the marker is in
the log, all earlier lines are too.
"""

import functools
import uuid
from collections.abc import Sequence

from emporium.client.addresses import base_url
from emporium.client.http_client import StoreError
from emporium.lab.cluster.port import MemberStatus
from emporium.lab.scenarios.context import ScenarioContext

READS = {"catalog": "query_by_topic", "cache": "search"}
"""The name of each role's topic search, which is both its route and the start of its log line."""
_OK = 200
_WORD = "mark-"


def without(lines: Sequence[str]) -> list[str]:
    """Remove all marker lines. A marker appears more than once if its read was retried."""
    return [line for line in lines if f",{_WORD}" not in line]


def mark(context: ScenarioContext, replicas: Sequence[MemberStatus]) -> dict[str, int]:
    """Send a marker to each replica, and return the length of each log up to that marker. Raises
    DeadlinePassedError if a replica does not respond or does not log it."""
    word = f"{_WORD}{uuid.uuid4().hex[:8]}"
    store = context.store(logged=False, recorded=False)
    ends: dict[str, int] = {}

    def answers(replica: MemberStatus) -> bool:
        url = f"{base_url(replica.address)}/{READS[replica.role]}?topic={word}"
        try:
            return store.get_at(url).status == _OK
        except StoreError:
            return False

    def logged(replica: MemberStatus) -> bool:
        line = f"{READS[replica.role]},{word}"
        lines = context.cluster.logs(replica.name)
        if line in lines:
            ends[replica.name] = len(lines) - lines[::-1].index(line)
        return line in lines

    seconds = context.options.settle_s
    try:
        for replica in replicas:
            what = f"{replica.name} serves a read"
            context.cluster.wait_until(functools.partial(answers, replica), seconds, what)
        for replica in replicas:
            what = f"{replica.name} has logged a read"
            context.cluster.wait_until(functools.partial(logged, replica), seconds, what)
    finally:
        store.close()
    return ends
