"""The part of the OpenAPI document about the cluster, and about the page and its files."""

from __future__ import annotations

from emporium.frontend.api.openapi_blocks import (
    Document,
    answers,
    body,
    operation,
    parameter,
    record,
    ref,
    with_headers,
)
from emporium.frontend.ui.page_files import KINDS, PLAIN

_TIME: Document = {"type": "integer", "description": "ms since 1970"}


def paths() -> Document:
    """The operations."""
    return {**_cluster(), **_own()}


def schemas() -> Document:
    """The records that they return."""
    text, whole, flag = {"type": "string"}, {"type": "integer"}, {"type": "boolean"}
    return {
        "Replica": _replica(text, whole, flag),
        "Cluster": record(
            {
                "replicas": {"type": "array", "items": ref("schemas", "Replica")},
                "frontends": {"type": "array", "items": ref("schemas", "Frontend")},
                "leaders": {"type": "object", "description": "By role: id and epoch, or null"},
                "nominated": {"type": "object", "description": "By role: id; mode leader only"},
                "modes": {"type": "object", "description": "By role: how it elects its leader"},
                "edition": text,
                "sides": {"type": "array", "items": text, "description": "buy, and perhaps sell"},
                "currency": {**text, "description": "The sign before prices, or nothing"},
                "request_timeout_ms": {**whole, "description": "The deadline of a request"},
                "sales": _sales(),
                "checks": _checks(),
                "load": {
                    "type": ["object", "null"],
                    "description": "clients; null: no load process",
                },
                "controls": _controls(),
                "seen_by": {"type": "object"},
                "at": text,
            }
        ),
        "Frontend": record(
            {
                "id": whole,
                "address": text,
                "healthy": flag,
                "self": {**flag, "description": "Whether it is the one that answers"},
                "viewers": {**whole, "description": "Who follow its events"},
                "faults": {"type": "array", "items": ref("schemas", "FaultInForce")},
            }
        ),
        "FaultInForce": record(
            {
                "kind": {"type": "string", "enum": ["paused", "dead", "cut", "delay"]},
                "from": {"type": ["string", "null"], "description": "The other side; null: all"},
                "ms": {"type": ["number", "null"], "description": "Of a delay"},
            }
        ),
        **_history(),
    }


def _checks() -> Document:
    count, flag = {"type": ["integer", "null"]}, {"type": ["boolean", "null"]}
    return record(
        {
            "lost": {**count, "description": "Acknowledged purchases without their order"},
            "double": {**count, "description": "Request ids with two orders"},
            "oversold": {**count, "description": "Items of which more was sold than there was"},
            "replicas_equal": {**flag, "description": "null: not all could be compared"},
            "at": {**_TIME, "type": ["integer", "null"], "description": "null: not checked yet"},
        }
    )


def _controls() -> Document:
    text = {"type": "string"}
    return record(
        {
            "by": {"type": "string", "enum": ["supervisor", "replicas"]},
            "actions": {"type": "array", "items": text},
            "token": {"type": "boolean", "description": "Whether the operator's token is needed"},
            "kubectl": {
                "type": ["string", "null"],
                "description": "The line that deletes a pod; {role} and {id} are to be filled in",
            },
        }
    )


def _sales() -> Document:
    rate, latency = {"type": "number"}, {"type": ["number", "null"]}
    since = {**_TIME, "type": ["integer", "null"]}
    since["description"] = "Since when nobody can buy; ms since 1970. null: the store sells"
    return record(
        {
            "purchases_per_second": rate,
            "reads_per_second": rate,
            "p50_ms": latency,
            "p99_ms": latency,
            "stopped_since": since,
        }
    )


def _history() -> Document:
    text, whole = {"type": "string"}, {"type": "integer"}
    latency = {"type": ["number", "null"]}
    change = {
        "number": whole,
        "at": _TIME,
        "what": text,
        "role": text,
        "id": {**whole, "description": "-1: of the whole role, or no leader"},
        "epoch": whole,
        "detail": {"type": ["string", "null"]},
    }
    counts = dict.fromkeys(("purchases", "refused", "unknown", "reads"), whole)
    second = {"at": _TIME, **counts, "p50_ms": latency, "p99_ms": latency}
    return {
        "History": record(
            {
                "from": _TIME,
                "to": _TIME,
                "changes": {
                    "type": "array",
                    "items": record(change),
                    "description": "First how things were before `from`",
                },
                "seconds": {"type": "array", "items": record(second)},
                "gaps": {
                    "type": "array",
                    "items": record({"from": _TIME, "to": _TIME}),
                    "description": "When customers waited and nobody could buy",
                },
            }
        )
    }


def _cluster() -> Document:
    stream = {
        "description": "Events `cluster` (a Cluster), and `change`, `second`, `gap`, `step`",
        "content": {"text/event-stream": {"schema": {"type": "string"}}},
        **with_headers("X-Accel-Buffering"),
    }
    shown = answers({200: body("The cluster as this frontend sees it", "Cluster")})
    watched = answers({200: stream})
    past = answers({200: body("The last ten minutes, the same at every frontend", "History")})
    return {
        "/v1/cluster": {"get": operation("showCluster", "Every replica, every leader", shown)},
        "/v1/cluster/events": {
            "get": operation("watchCluster", "Its changes, as they happen", watched)
        },
        "/v1/cluster/history": {
            "get": operation("showHistory", "Changes, sales and gaps, with their times", past)
        },
    }


def _own() -> Document:
    this = {
        "description": "This document",
        "content": {"application/json": {"schema": {"type": "object"}}},
        **with_headers(),
    }
    same = {"description": "The file hasn't changed", **with_headers("ETag")}
    named = parameter("file", "path", {"type": "string"}, "A file of the page, as in main.js")
    html = answers({200: _file("text/html"), 304: same})
    kinds = sorted({kind.partition(";")[0] for kind in (*KINDS.values(), PLAIN)})
    file = answers({200: _file(*kinds), 304: same}, 404)
    return {
        "/v1/openapi.json": {
            "get": operation("showDocument", "This document", answers({200: this}))
        },
        "/": {"get": operation("showPage", "A page for people", html)},
        "/page/{file}": {
            "get": operation("showPageFile", "A file of that page", file, parameters=[named])
        },
    }


def _file(*kinds: str) -> Document:
    return {
        "description": "The file",
        "content": {kind: {"schema": {"type": "string"}} for kind in kinds},
        **with_headers("ETag"),
    }


def _replica(text: Document, whole: Document, flag: Document) -> Document:
    since = {"type": ["number", "null"], "description": "ms since the last heartbeat"}
    always = {"role": text, "id": whole, "address": text, "healthy": flag, "leading": flag}
    faults = {"type": "array", "items": ref("schemas", "FaultInForce")}
    runs = {"type": "array", "items": {"type": "array", "items": whole}}
    runs["description"] = "Its newest stretches of one epoch: first index, epoch"
    observed = {
        "serving": flag,
        "leader": {"type": ["integer", "null"]},
        "epoch": whole,
        "voter": flag,
        "caught_up": flag,
        "transferring": flag,
        "shutting_down": flag,
        "chosen": {**flag, "description": "It leads because an operator has chosen it"},
        "reaches_majority": flag,
        "commit_index": whole,
        "lag": whole,
        "log": record({"last": whole, "commit": whole, "runs": runs}),
        "incarnation": text,
        "group": text,
    }
    return record({**always, "last_heartbeat_ms": since, "faults": faults, **observed}, *observed)
