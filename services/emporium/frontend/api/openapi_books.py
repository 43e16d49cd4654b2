"""The part of the OpenAPI document about the books, and about what an operator does to the
store."""

from __future__ import annotations

from emporium.frontend.api.openapi_blocks import (
    OPERATOR,
    Document,
    answers,
    body,
    json_request,
    operation,
    parameter,
    record,
    ref,
    with_headers,
)
from emporium.frontend.api.routes_books import MOST_ORDERS, USUAL_ORDERS
from emporium.frontend.api.routes_controls import (
    DELAY_MS,
    LONGEST_READING_MS,
    MOST_CLIENTS,
    READING_MS,
)
from emporium.frontend.monitor.controls import GROUPS, OF_PROCESSES, OF_STREAMS
from emporium.net.faults import MAXIMUM_DELAY_MS
from emporium.replication.settings import GROUP_SIZES

_TEXT: Document = {"type": "string"}
_WHOLE: Document = {"type": "integer"}
_FLAG: Document = {"type": "boolean"}
_UNSURE: Document = {"type": ["boolean", "null"]}


def paths() -> Document:
    """The operations."""
    before = {"type": "integer", "minimum": 0, "description": "0: the newest orders"}
    limit = {"type": "integer", "minimum": 1, "maximum": MOST_ORDERS, "default": USUAL_ORDERS}
    pages = [_query("before", before), _query("limit", limit)]
    ledger = answers({200: body("At most `limit` orders", "LedgerPage")}, 401)
    audit = answers({200: body("What the replicas say", "Audit")}, 401)
    listed = {"type": "array", "items": ref("schemas", "Scenario")}
    scenarios = {
        "description": "The scenarios",
        "content": {"application/json": {"schema": listed}},
    }
    known = answers({200: scenarios | with_headers()})
    number = parameter("number", "path", {"type": "integer", "minimum": 1}, "A scenario's number")
    reading = {"type": "integer", "minimum": 0, "maximum": LONGEST_READING_MS}
    reading |= {"default": READING_MS, "description": "The shortest time of a step"}
    played = answers({202: body("It is played now, as `step` events", "Played")}, 401, 409)
    return {
        "/v1/scenarios": {
            "get": operation("listScenarios", "What can be played against this store", known)
        },
        "/v1/scenarios/{number}": {
            "post": operation(
                *("playScenario", "Play a scenario, step by step (operator)", played),
                parameters=[number, _query("reading_ms", reading)],
                security=OPERATOR,
            )
        },
        "/v1/ledger": {
            "get": operation(
                *("showLedger", "Orders, the newest first", ledger),
                parameters=pages,
                description="For operators alone where orders are private.",
            )
        },
        "/v1/audit": {
            "get": operation(
                "showAudit",
                "Compare the replicas, and the stock with sales",
                audit,
                description="Requires the operator token if orders are private.",
            )
        },
        **_operators(),
    }


def _operators() -> Document:
    """What an operator does to the cluster."""
    done = answers({202: body("Done, unless this frontend stops itself", "Fault")}, 401, 409, 415)
    load = answers({202: body("The load changes now", "Load")}, 401, 409, 415)
    led = answers({200: body("It leads", "LeaderOfGroup")}, 401, 409, 415)
    groups = {"type": "string", "enum": [*GROUPS]}
    return {
        "/v1/cluster/faults": {
            "post": operation(
                *("changeFaults", "Break something, or mend it (operator)", done),
                requestBody=json_request("FaultRequest"),
                security=OPERATOR,
            )
        },
        "/v1/cluster/leaders/{role}": {
            "put": operation(
                *("chooseLeader", "Have another replica lead its group (operator)", led),
                parameters=[parameter("role", "path", groups, "The group")],
                requestBody=json_request("ChosenLeader"),
                security=OPERATOR,
            )
        },
        "/v1/cluster/load": {
            "post": operation(
                *("changeLoad", "Let clients buy and read (operator)", load),
                requestBody=json_request("Load"),
                security=OPERATOR,
            )
        },
    }


def _query(name: str, schema: Document) -> Document:
    return {"name": name, "in": "query", "required": False, "schema": schema}


def schemas() -> Document:
    """The records that they take and return."""
    name = {"type": "string", "pattern": "^(frontend|cache|catalog|order)-[0-9]{1,4}$"}
    action = {"type": "string", "enum": [*OF_PROCESSES, *OF_STREAMS]}
    delay = {"type": "integer", "minimum": 1, "maximum": int(MAXIMUM_DELAY_MS), "default": DELAY_MS}
    wanted = record(
        {
            "action": action,
            "target": {**name, "description": "Needed, but for heal, which then heals all"},
            "from": {**name, "description": "The other end of a cut or delay; without it: all"},
            "ms": delay,
        },
        *("target", "from", "ms"),
    )
    counts = dict.fromkeys(("first", "restocked", "bought", "sold", "stock"), _WHOLE)
    state = {"index": {"type": ["integer", "null"]}, "digest": {"type": ["string", "null"]}}
    equal = {**_UNSURE, "description": "To the others at that index; null: compared with none"}
    replica = record({"role": _TEXT, "id": _WHOLE, **state, "equal": equal})
    clients = {"type": "integer", "minimum": 0, "maximum": MOST_CLIENTS}
    chosen = {"id": {"type": "integer", "minimum": 0, "maximum": max(GROUP_SIZES) - 1}}
    return {
        "FaultRequest": {**wanted, "additionalProperties": False},
        "Played": record({"number": _WHOLE}),
        "Scenario": record({"number": _WHOLE, "name": _TEXT, "teaches": _TEXT, "playable": _FLAG}),
        "Fault": record({"action": action, "done": {"type": "boolean"}}),
        "ChosenLeader": {**record(chosen), "additionalProperties": False},
        "LeaderOfGroup": record({"role": _TEXT, **chosen, "epoch": _WHOLE}),
        "Load": {**record({"clients": clients}), "additionalProperties": False},
        "LedgerPage": record(
            {
                "orders": {"type": "array", "items": ref("schemas", "Order")},
                "next": {"type": ["integer", "null"], "description": "`before` of the next page"},
            }
        ),
        "Audit": record(
            {
                "items": {
                    "type": "array",
                    "items": record({"item": _TEXT, **counts, "good": _FLAG}),
                    "description": "first + restocked + sold - bought = stock",
                },
                "replicas": {"type": "array", "items": replica},
                "replicas_equal": {**_UNSURE, "description": "null: not all could be compared"},
                "good": {**_UNSURE, "description": "null: not everything could be compared"},
            }
        ),
    }
