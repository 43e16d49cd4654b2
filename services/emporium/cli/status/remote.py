"""`status --url`: the state of every process, as one frontend sees it."""

from collections.abc import Callable
from dataclasses import replace
from http import HTTPStatus
from typing import Any

from emporium.admin.upgrade import Frontends
from emporium.cli.status.table import ProcessReport, divergence_note, frontend_health
from emporium.client.http_client import Client, StoreError
from emporium.core.contracts.health.processes import current_facts
from emporium.core.contracts.health.store_health import FrontendHealth
from emporium.core.contracts.messages.replica_gauges import (
    ReplicaGauges,
    catalog_fields,
    condition_fields,
)
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.config.token_files import rejection_hint
from emporium.local.errors import CommandLineError, LocalError

DEADLINE_S = 5.0


def _read_cluster(url: str, token: str = "") -> dict[str, Any]:
    try:
        client = Client(url, token=token, deadline_s=DEADLINE_S)
    except ValueError as error:
        raise CommandLineError(f"--url: {error}") from None
    try:
        with client:
            return client.get("/v1/cluster")
    except StoreError as error:
        raise LocalError(f"cannot read the status of {url}: {error}") from None


def read_reports(
    url: str, credentials: Callable[[], Frontends] | None = None
) -> list[ProcessReport]:
    """Read the state of each process from the frontend's `/v1/cluster`. `credentials` is called to
    get a token only if the store rejects the request without one. Raises LocalError."""
    cluster = _read_cluster(url)
    if credentials and cluster.get("status") == HTTPStatus.UNAUTHORIZED:
        store = credentials()
        cluster = _read_cluster(url, store.token)
        if cluster.get("status") == HTTPStatus.UNAUTHORIZED:
            raise LocalError(f"{url}: {cluster.get('detail')}", rejection_hint(store.token_file))
    try:
        frontends = [row | {"role": "frontend"} for row in cluster["frontends"]]
        health = frontend_health(cluster.get("health"))
        rows = (*frontends, *cluster["replicas"])
        return [_report(row, cluster["modes"], health) for row in rows]
    except KeyError, TypeError:
        raise LocalError(
            f"cannot read the status of {url}: {cluster.get('detail', 'unexpected response')}",
            "pass the URL of a frontend, such as http://127.0.0.1:8000",
        ) from None


def _report(
    row: dict[str, Any], modes: dict[str, str], health: FrontendHealth | None
) -> ProcessReport:
    row = current_facts(row, health)
    state = "up" if row["state"] == "up" else "silent"
    report = ProcessReport(row["role"], row["id"], row["address"], None, state)
    if row.get("self"):
        return replace(report, health=health)
    if report.role not in GROUPS or state != "up":
        return report
    names = ("leading", "epoch", "voter", "caught_up", "serving", "lag", "incarnation", "group")
    fields: dict[str, Any] = {
        name: row.get(name)
        for name in (*names, "ledger_mismatch", "diverged", *ReplicaGauges.__struct_fields__)
    }
    return replace(
        report,
        **fields,
        commit=row.get("commit_index"),
        mode=modes.get(report.role),
        note=divergence_note(row) or _silence_note(row, health),
        gauges=catalog_fields(row) | condition_fields(row),
        leader_change=row.get("leader_change"),
    )


def _silence_note(row: dict[str, Any], health: FrontendHealth | None) -> str:
    """Return a note that explains why the frontend gets no heartbeats from a running replica, or an
    empty string if the replica is healthy."""
    if row.get("healthy"):
        return ""
    if row.get("leading") and health and (via := health.via.get(row["role"])) is not None:
        return f"reached through {row['role']}-{via}"
    return row.get("starting") or "unreachable from this frontend"
