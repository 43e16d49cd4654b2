"""The OpenAPI description of the ledger, audit, scenario and operator routes."""

from emporium.roles.frontend.api.bodies import fields, responses
from emporium.roles.frontend.api.openapi import json_schemas
from emporium.roles.frontend.api.openapi.blocks import (
    OPERATOR,
    READER,
    Document,
    answers,
    body,
    declared,
    json_request,
    operation,
    ref,
    with_headers,
)
from emporium.roles.frontend.api.routes import clock, resume_sales


def paths() -> Document:
    """The OpenAPI operations, by path."""
    shared = "Customer", "OrderedItem", "State", "Reference", "OrderSearch", "OrdersAt"
    pages = [declared(fields.BEFORE_ORDER), declared(fields.ORDER_LIMIT)]
    pages += [ref("parameters", each) for each in shared]
    ledger = answers({200: body("At most `limit` orders", "LedgerPage")}, 401, 409, 410)
    audit = answers({200: body("The audit result", "Audit")}, 401)
    listed = {"type": "array", "items": ref("schemas", "Scenario")}
    scenarios = {
        "description": "The scenarios",
        "content": {"application/json": {"schema": listed}},
    }
    known = answers({200: scenarios | with_headers()})
    played = answers({202: body("Started; `step` events report progress", "Played")}, 401, 409)
    return {
        "/v1/scenarios": {"get": operation("listScenarios", "List the guided scenarios", known)},
        "/v1/scenarios/{number}": {
            "post": operation(
                *("playScenario", "Start a guided scenario (operator)", played),
                parameters=[declared(fields.SCENARIO), declared(fields.STEP_DURATION)],
                security=OPERATOR,
            )
        },
        "/v1/ledger": {
            "get": operation(
                *("showLedger", "List orders, newest first", ledger),
                parameters=pages,
                description="Requires a token if orders are private, or with a filter.",
                security=[{}, *READER],
            )
        },
        "/v1/audit": {
            "get": operation(
                "showAudit",
                "Audit the replicas and the stock",
                audit,
                parameters=[declared(fields.AFTER_ITEM), declared(fields.ITEM_LIMIT)],
                description="Requires a token if orders are private.",
                security=[{}, *READER],
            )
        },
        **_operators(),
    }


def _operators() -> Document:
    """The operations that control the cluster, which require the operator token."""
    done = answers({202: body("The action was accepted", "Fault")}, 401, 409, 415)
    load = answers({202: body("The new load", "Load")}, 401, 409, 415)
    led = answers({200: body("The new leader", "LeaderOfGroup")}, 401, 409, 415)
    level = {200: body("The feature level", "UpgradeStatus")}
    reset = answers({200: body("The effect of the reset", "ClockReset")}, 401, 409)
    missing = answers({200: body("Where the missing orders are", "MissingOrders")}, 401)
    return {
        "/v1/cluster/upgrade": {
            "get": operation(
                "showUpgrade",
                "Get the upgrade status (operator)",
                answers(level, 401),
                security=OPERATOR,
            )
        },
        "/v1/cluster/finalize": {
            "post": operation(
                "finalizeUpgrade",
                "Enable the newest feature level (operator)",
                answers(level, 401, 409),
                security=OPERATOR,
            )
        },
        "/v1/cluster/clock": {
            "get": operation(
                "previewClockReset", "Preview a clock reset (operator)", reset, security=OPERATOR
            ),
            "post": operation(
                "resetClock", "Reset cluster time (operator)", reset, security=OPERATOR
            ),
        },
        "/v1/cluster/resume-sales": {
            "get": operation(
                "previewResumeSales", "Locate missing orders (operator)", missing, security=OPERATOR
            ),
            "post": operation(
                "resumeSales", "Sell without missing orders (operator)", missing, security=OPERATOR
            ),
        },
        "/v1/cluster/faults": {
            "post": operation(
                *("changeFaults", "Inject or remove a fault (operator)", done),
                requestBody=json_request("FaultRequest"),
                security=OPERATOR,
            )
        },
        "/v1/cluster/leaders/{role}": {
            "put": operation(
                *("chooseLeader", "Transfer a group's leadership (operator)", led),
                parameters=[declared(fields.ROLE)],
                requestBody=json_request("ChosenLeader"),
                security=OPERATOR,
            )
        },
        "/v1/cluster/load": {
            "post": operation(
                *("changeLoad", "Set the number of simulated clients (operator)", load),
                requestBody=json_request("Load"),
                security=OPERATOR,
            )
        },
    }


def schemas() -> Document:
    """The schemas of the request and response bodies, by name."""
    return json_schemas.components(
        fields.FaultRequest,
        fields.ChosenLeader,
        fields.Load,
        responses.Played,
        responses.Scenario,
        responses.Fault,
        responses.LeaderOfGroup,
        responses.LedgerPage,
        responses.Order,
        responses.OrderLine,
        responses.Audit,
        responses.UpgradeStatus,
        clock.ClockReset,
        clock.AffectedSales,
        resume_sales.MissingOrders,
    )
