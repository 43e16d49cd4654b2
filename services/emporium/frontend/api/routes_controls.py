"""`/v1/cluster/faults`, `leaders` and `load`, and `/v1/scenarios`: an operator breaks the store,
chooses its leaders, and gives it customers."""

from __future__ import annotations

import re
from http import HTTPStatus
from typing import Final

from flask import Blueprint, Response

from emporium.frontend.api.answer_headers import NO_STORE
from emporium.frontend.dependencies import FrontendDependencies
from emporium.frontend.monitor.controls import GROUPS, OF_PROCESSES, OF_STREAMS
from emporium.frontend.ui.lessons import LESSONS
from emporium.http import web
from emporium.net.faults import MAXIMUM_DELAY_MS
from emporium.ops.errors import NotServing
from emporium.replication.settings import GROUP_SIZES

MOST_CLIENTS: Final = 64
DELAY_MS: Final = 300
"""Of a delay without `ms`: below the failure timeout and above the heartbeat interval of the
default settings."""
MOST_SCENARIOS: Final = 99
READING_MS: Final = 4_000
LONGEST_READING_MS: Final = 60_000
"""A step of a scenario is shown for at least so long."""
_NAME: Final = re.compile(r"(frontend|cache|catalog|order)-[0-9]{1,4}")
_NAME_RULE: Final = "must be a role and an id, as in order-2"


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """The routes."""
    routes = Blueprint("controls", __name__)
    controls, limits = dependencies.controls, dependencies.limits

    @routes.before_app_request
    def reject_while_stopping() -> None:
        if controls.stopping:
            raise NotServing("an operator is stopping this frontend")

    @routes.post("/v1/cluster/faults")
    def change_faults() -> Response:
        web.require_operator(limits)
        web.parameters()
        wanted = web.json_body("action", "target", "from", "ms")
        action = web.choice("action", wanted.get("action"), (*OF_PROCESSES, *OF_STREAMS))
        target = "" if action == "heal" and "target" not in wanted else _name("target", wanted)
        other = _name("from", wanted) if "from" in wanted else ""
        most = int(MAXIMUM_DELAY_MS)
        delay_ms = web.json_number("ms", wanted.get("ms", DELAY_MS), 1, most)
        own = action in ("kill", "pause") and target == f"frontend-{dependencies.about().get('id')}"
        response = web.answer({"action": action, "done": not own}, HTTPStatus.ACCEPTED, NO_STORE)
        if own:
            response.call_on_close(controls.stop_self(action, target))
        else:
            controls.act(action, target, other, delay_ms if action == "delay" else 0)
        return response

    @routes.put("/v1/cluster/leaders/<role>")
    def choose_leader(role: str) -> Response:
        web.require_operator(limits)
        web.parameters()
        group = web.choice("role", role, GROUPS)
        target = web.json_number("id", web.json_body("id").get("id"), 0, max(GROUP_SIZES) - 1)
        epoch = controls.switchover(group, target)
        return web.answer({"role": group, "id": target, "epoch": epoch}, HTTPStatus.OK, NO_STORE)

    @routes.post("/v1/cluster/load")
    def change_load() -> Response:
        web.require_operator(limits)
        web.parameters()
        clients = web.json_number(
            "clients", web.json_body("clients").get("clients"), 0, MOST_CLIENTS
        )
        controls.load(clients)
        return web.answer({"clients": clients}, HTTPStatus.ACCEPTED, NO_STORE)

    _add_scenarios(routes, dependencies)
    return routes


def _add_scenarios(routes: Blueprint, dependencies: FrontendDependencies) -> None:
    controls, limits = dependencies.controls, dependencies.limits

    @routes.get("/v1/scenarios")
    def list_scenarios() -> Response:
        web.parameters()
        playable = controls.clients() is not None
        return web.answer(
            [
                {
                    "number": each.number,
                    "name": each.name,
                    "teaches": each.teaches,
                    "playable": playable,
                }
                for each in LESSONS
            ],
            HTTPStatus.OK,
            NO_STORE,
        )

    @routes.post("/v1/scenarios/<number>")
    def play_scenario(number: str) -> Response:
        web.require_operator(limits)
        query = web.parameters("reading_ms")
        web.no_body()
        wanted = web.whole_number("number", number, 1, MOST_SCENARIOS)
        text = query.get("reading_ms", str(READING_MS))
        controls.play(wanted, web.whole_number("reading_ms", text, 0, LONGEST_READING_MS))
        return web.answer({"number": wanted}, HTTPStatus.ACCEPTED, NO_STORE)


def _name(field: str, wanted: dict[str, object]) -> str:
    return web.formed(field, wanted.get(field), _NAME, _NAME_RULE)
