"""Operator routes that inject faults, transfer leadership, generate load and run scenarios."""

from http import HTTPStatus

from flask import Blueprint, Response

from emporium.core.http.web import validation, web
from emporium.core.ops.errors import BadRequest, NotServing
from emporium.roles.frontend.api.bodies import fields, responses
from emporium.roles.frontend.api.bodies.response_headers import NO_STORE
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.ui.lessons import LESSONS, Lesson


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """Build the routes. If `Limits.controls` is off, only the leadership transfer is available."""
    routes = Blueprint("controls", __name__)
    controls, limits = dependencies.controls, dependencies.limits

    @routes.before_app_request
    def reject_while_stopping() -> None:
        if controls.stopping:
            raise NotServing("an operator is stopping this frontend")

    @routes.put("/v1/cluster/leaders/<role>")
    def choose_leader(role: str) -> Response:
        web.require_operator(limits)
        web.parameters()
        group = fields.ROLE.parse(role)
        target = validation.body(fields.ChosenLeader).id
        epoch = controls.switchover(group, target)
        return web.answer(responses.LeaderOfGroup(group, target, epoch), HTTPStatus.OK, NO_STORE)

    if not limits.controls:
        return routes

    @routes.post("/v1/cluster/faults")
    def change_faults() -> Response:
        web.require_operator(limits)
        web.parameters()
        fault = _fault_request()
        action, target = fault.action, fault.target or ""
        own = action in ("kill", "pause") and target == f"frontend-{dependencies.about().get('id')}"
        response = web.answer(responses.Fault(action, not own), HTTPStatus.ACCEPTED, NO_STORE)
        if own:
            response.call_on_close(controls.stop_self(action, target))
        else:
            delay_ms = fault.ms if action in ("delay", "slow-disk") else 0
            write_ms = dependencies.faults.longest_disk_delay_ms()
            controls.act(action, target, fault.peer or "", delay_ms, write_ms)
        return response

    @routes.post("/v1/cluster/load")
    def change_load() -> Response:
        web.require_operator(limits)
        web.parameters()
        load = validation.body(fields.Load)
        controls.load(load.clients)
        return web.answer(load, HTTPStatus.ACCEPTED, NO_STORE)

    _add_scenarios(routes, dependencies)
    return routes


def _add_scenarios(routes: Blueprint, dependencies: FrontendDependencies) -> None:
    controls, limits = dependencies.controls, dependencies.limits

    def describe(lesson: Lesson) -> responses.Scenario:
        reason = controls.unmet(lesson)
        playable = not reason
        return responses.Scenario(lesson.number, lesson.name, lesson.teaches, playable, reason)

    @routes.get("/v1/scenarios")
    def list_scenarios() -> Response:
        web.parameters()
        return web.answer([describe(each) for each in LESSONS], HTTPStatus.OK, NO_STORE)

    @routes.post("/v1/scenarios/<number>")
    def play_scenario(number: str) -> Response:
        web.require_operator(limits)
        query = web.parameters("reading_ms")
        web.no_body()
        wanted = fields.SCENARIO.parse(number)
        controls.play(wanted, fields.STEP_DURATION.read(query))
        return web.answer(responses.Played(wanted), HTTPStatus.ACCEPTED, NO_STORE)


def _fault_request() -> fields.FaultRequest:
    fault = validation.body(fields.FaultRequest)
    if fault.action != "heal" and not fault.target:
        raise BadRequest("target", "target must be a process name such as order-2")
    return fault
