"""The routes that the replicas of both groups have in common.

| route | access | purpose |
|---|---|---|
| `GET /v1/status` | public | the replica's status |
| `GET /v1/digest` | operator | count and digest of its state, to compare replicas |
| `GET /v1/faults` | operator | the injected faults of its streams and disk |
| `POST /v1/faults` | operator | add one rule, `{"cut": [name, ...]}` or a disk fault; or crash |
| `DELETE /v1/faults` | operator | remove all faults |
| `PUT /v1/voters/{id}` | operator | add a voter to the group, at its leader (PROTOCOL 1.5) |
| `DELETE /v1/voters/{id}` | operator | remove a voter |

After a simulated crash (`fault_hooks`), only `recover` and the fault routes work.
"""

import re
from collections.abc import Mapping
from http import HTTPStatus
from typing import Any, Final, NoReturn, Protocol

from flask import Blueprint, Response

from emporium.contracts.activity import FaultHookCalled
from emporium.core.contracts.messages.fault_requests import InvalidFaultError
from emporium.core.http.web import web
from emporium.core.http.web.digest_response import digest_response
from emporium.core.http.web.nulls import without_nulls
from emporium.core.ops import errors
from emporium.core.ops.lifecycle import leave_at_once

MOST_CUTS: Final = 16
_NAME: Final = re.compile(r"(frontend|cache|catalog|order)-[0-9]{1,4}|\*")
_NAME_RULE: Final = "must be a process name such as catalog-1, or *"
_VOTER: Final = re.compile("[0-4]")
_VOTER_RULE: Final = "must be a replica id from 0 to 4"
_DISK_FIELDS: Final = ("disk_delay_ms", "disk_fails")
_FAULT_FIELDS: Final = ("to", "loss", "delay_ms", "duplicate", "cut", "crash", *_DISK_FIELDS)


class Faults(Protocol):
    """The interface to a replica's injected faults. Each *rule* describes one link or disk
    fault."""

    def set_from_json(self, document: object) -> None:
        """Add a rule. Raises InvalidFaultError."""

    def clear(self) -> None:
        """Remove all rules."""

    def describe(self) -> list[dict[str, object]]:
        """List the active fault rules as JSON objects."""


class Replica(Protocol):
    """The part of a replica that the routes use."""

    @property
    def up(self) -> bool:
        """Whether the replica is running, rather than in a crash simulated by `/shutdown`."""

    @property
    def faults(self) -> Faults:
        """The faults that are injected into this replica's links and disk."""

    def ask(
        self, payload: object, timeout_ms: float, request_id: str = ""
    ) -> tuple[object, dict[str, float]]:
        """Send a request to the replica's service, and return its response and the ms spent in each
        service. Raises EmporiumError."""

    def status(self) -> Mapping[str, Any]:
        """Return the replica's status fields for `GET /v1/status`."""

    def change_voters(
        self, replica: int, timeout_ms: float, *, voter: bool
    ) -> tuple[list[int], bool]:
        """Add or remove a voter. Returns the ids of the new voter set, and whether this call
        started the change. Raises EmporiumError."""

    def nominate(self, replica: int, epoch: int) -> None:
        """Tell this replica that `replica` is nominated as leader (PROTOCOL 2.5). Raises
        NotServing."""

    def log_activity(self, fact: object) -> None:
        """Write a record of `contracts.activity` to the activity log."""

    def require_started(self) -> None:
        """Raises NotServing while the replica is still starting."""

    def shutdown(self) -> None:
        """Simulate a crash of the replica, for `/shutdown`."""

    def recover(self, timeout_ms: float) -> None:
        """Restart the replica after a simulated crash, for `/recover`. Raises NotServing."""


def require_up(replica: Replica) -> None:
    """Raises NotServing while the replica is starting or shut down."""
    if not replica.up:
        raise errors.NotServing(f"this replica is {replica.status().get('starting', 'shut down')}")


def blueprint(replica: Replica, limits: web.Limits, timeout_ms: float) -> Blueprint:
    """Build the routes."""
    routes = Blueprint("replica", __name__)

    @routes.get("/v1/status")
    def show_status() -> Response:
        web.parameters()
        require_up(replica)
        return web.answer(dict(replica.status()), 200, {"Cache-Control": "no-store"})

    @routes.get("/v1/digest")
    def show_digest() -> Response:
        web.require_operator(limits)
        return digest_response(lambda query: replica.ask(query, timeout_ms)[0])

    _add_voter_routes(routes, replica, limits, timeout_ms)
    if not limits.controls:
        return routes

    @routes.get("/v1/faults")
    def show_faults() -> Response:
        web.require_operator(limits)
        web.parameters()
        return _faults(replica)

    @routes.post("/v1/faults")
    def set_fault() -> Response:
        web.require_operator(limits)
        web.parameters()
        document = without_nulls(web.json_body(*_FAULT_FIELDS))
        if "crash" in document:
            _crash(document)
        for rule in _rules(document):
            try:
                replica.faults.set_from_json(rule)
            except ValueError as error:
                field = error.field if isinstance(error, InvalidFaultError) else "body"
                raise errors.BadRequest(field, str(error)) from None
        return _faults(replica)

    @routes.delete("/v1/faults")
    def clear_faults() -> Response:
        web.require_operator(limits)
        web.parameters()
        web.no_body()
        replica.faults.clear()
        return _faults(replica)

    return routes


def _add_voter_routes(
    routes: Blueprint, replica: Replica, limits: web.Limits, timeout_ms: float
) -> None:
    @routes.put("/v1/voters/<number>")
    def add_voter(number: str) -> Response:
        return change(number, voter=True)

    @routes.delete("/v1/voters/<number>")
    def remove_voter(number: str) -> Response:
        return change(number, voter=False)

    def change(number: str, *, voter: bool) -> Response:
        web.require_operator(limits)
        web.parameters()
        web.no_body()
        changed = int(web.formed("voter", number, _VOTER, _VOTER_RULE))
        voters, begun = replica.change_voters(changed, timeout_ms, voter=voter)
        status = HTTPStatus.ACCEPTED if begun else HTTPStatus.OK
        return web.answer({"voters": voters}, status, {"Cache-Control": "no-store"})


def fault_hooks(replica: Replica, limits: web.Limits, recover_ms: float) -> Blueprint:
    """Build `/shutdown` and `/recover`, which simulate a crash and a restart. They accept GET, as
    in the course designs, and POST."""
    routes = Blueprint("hooks", __name__)

    @routes.route("/shutdown", methods=["GET", "POST"])
    def shut_down() -> Response:
        _allow_hook(limits)
        replica.require_started()
        if replica.up:  # a repeated request has no effect and is not logged
            replica.log_activity(FaultHookCalled("shutdown"))
        replica.shutdown()
        return web.answer({"result": "Succeed"}, 200, {"Cache-Control": "no-store"})

    @routes.route("/recover", methods=["GET", "POST"])
    def recover() -> Response:
        _allow_hook(limits)
        replica.require_started()
        if not replica.up:
            replica.log_activity(FaultHookCalled("recover"))
        replica.recover(recover_ms)
        return web.answer({"result": "Succeed"}, 200, {"Cache-Control": "no-store"})

    return routes


def _allow_hook(limits: web.Limits) -> None:
    web.changes_something()
    web.require_operator(limits)
    web.parameters()
    web.no_body()


def _faults(replica: Replica) -> Response:
    return web.answer({"faults": replica.faults.describe()}, 200, {"Cache-Control": "no-store"})


def _crash(document: dict[str, Any]) -> NoReturn:
    """End the process as SIGKILL would: without a response, a leadership transfer or closing the
    journal. A pod has no other way to crash another pod, because a deletion sends SIGTERM."""
    if document["crash"] is not True or len(document) > 1:
        raise errors.BadRequest("crash", "`crash` must be true, and the only field")
    leave_at_once("a crash was requested through /v1/faults", errors.FatalError.exit_code)


def _rules(document: dict[str, Any]) -> list[dict[str, Any]]:
    """Validate a fault request, and return its rules. A `cut` list becomes one rule per process."""
    if field := next((name for name in _DISK_FIELDS if name in document), ""):
        if len(document) > 1:
            raise errors.BadRequest(field, f"`{field}` cannot be combined with other fields")
        return [document]
    cut = document.get("cut")
    if isinstance(cut, list):
        if len(document) > 1:
            raise errors.BadRequest("cut", "a `cut` list cannot be combined with other fields")
        if not 0 < len(cut) <= MOST_CUTS:
            raise errors.BadRequest("cut", f"cut must list 1 to {MOST_CUTS} process names")
        return [{"to": web.formed("cut", name, _NAME, _NAME_RULE), "cut": True} for name in cut]
    web.formed("to", document.get("to"), _NAME, _NAME_RULE)
    return [document]


def timing_headers(timings: Mapping[str, float]) -> dict[str, str]:
    """The `Cache-Control` and `Server-Timing` headers of a replica's response."""
    parts = [f"{tier};dur={took:.3f}" for tier, took in timings.items()]
    headers = {"Cache-Control": "no-store"}
    return {**headers, "Server-Timing": ", ".join(parts)} if parts else headers
