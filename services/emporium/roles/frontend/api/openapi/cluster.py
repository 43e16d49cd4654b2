"""The OpenAPI description of the cluster state routes and the web UI."""

from emporium.roles.frontend.api.bodies.cluster_responses import (
    Cluster,
    FaultInForce,
    Frontend,
    History,
    Replica,
)
from emporium.roles.frontend.api.bodies.responses import Access
from emporium.roles.frontend.api.openapi import json_schemas
from emporium.roles.frontend.api.openapi.blocks import (
    READER,
    Document,
    answers,
    body,
    declared,
    operation,
    parameter,
    with_headers,
)
from emporium.roles.frontend.ui.page_files import KINDS, PLAIN
from emporium.roles.frontend.ui.routes_page import VIEW


def paths() -> Document:
    """The OpenAPI operations, by path."""
    return {**_cluster(), **_own()}


def schemas() -> Document:
    """The schemas of the response bodies, by name."""
    return json_schemas.components(Replica, Cluster, Frontend, FaultInForce, History, Access)


def _cluster() -> Document:
    stream = {
        "description": "Events: `cluster` (a Cluster), `change`, `second`, `gap`, `step`.",
        "content": {"text/event-stream": {"schema": {"type": "string"}}},
        **with_headers("X-Accel-Buffering"),
    }
    shown = answers({200: body("The cluster as this frontend sees it", "Cluster")})
    watched = answers({200: stream})
    past = answers({200: body("The last ten minutes, shared by all frontends", "History")})
    named = answers({200: body("The role and name of the token", "Access")})
    return {
        "/v1/access": {
            "get": operation("showAccess", "Check a token", named, security=[{}, *READER])
        },
        "/v1/cluster": {"get": operation("showCluster", "Get the cluster state", shown)},
        "/v1/cluster/events": {"get": operation("watchCluster", "Stream cluster events", watched)},
        "/v1/cluster/history": {
            "get": operation(
                "showHistory", "Get recent events, throughput and write downtime", past
            )
        },
    }


def _own() -> Document:
    this = {
        "description": "This document",
        "content": {"application/json": {"schema": {"type": "object"}}},
        **with_headers(),
    }
    same = {"description": "Not modified", **with_headers("ETag")}
    named = parameter("file", "path", {"type": "string"}, "A file name, such as main.js")
    html = answers({200: _file("text/html"), 304: same})
    kinds = sorted({kind.partition(";")[0] for kind in (*KINDS.values(), PLAIN)})
    file = answers({200: _file(*kinds), 304: same}, 404)
    return {
        "/v1/openapi.json": {
            "get": operation("showDocument", "Get the OpenAPI document", answers({200: this}))
        },
        "/": {"get": operation("showPage", "Get the web UI", html, parameters=[declared(VIEW)])},
        "/page/{file}": {
            "get": operation("showPageFile", "Get a web UI asset", file, parameters=[named])
        },
    }


def _file(*kinds: str) -> Document:
    return {
        "description": "The file",
        "content": {kind: {"schema": {"type": "string"}} for kind in kinds},
        **with_headers("ETag"),
    }
