"""A frontend's client for the supervisor of `emporium up`.

A thread long-polls the supervisor's state: the dead and paused processes, the actions applied to
them, and the simulated load. A store without a supervisor does not use this module.
"""

from collections.abc import Callable, Mapping
from typing import Any, Final

from emporium.core.ops.config.setting_kinds import Address
from emporium.core.ops.errors import FaultRefused, NotServing
from emporium.core.ops.json_client import ask_json
from emporium.core.ops.ticker import Ticker
from emporium.roles.frontend.monitor.fault_watch import FaultWatch
from emporium.roles.frontend.monitor.history import ObservedChange

OK, ACCEPTED = 200, 202
WAIT_S: Final = 12.0
"""The timeout of a long poll. The supervisor responds within ten seconds."""
ACT_S: Final = 10.0
AGAIN_MS: Final = 1_000.0


class SupervisorClient:
    """Polls the supervisor's state, and sends it actions."""

    def __init__(
        self,
        address: Address,
        token: str,
        faults: FaultWatch,
        observe: Callable[[list[ObservedChange]], None],
        on_steps: Callable[[list[dict[str, Any]]], None] = lambda _: None,
    ) -> None:
        """`token` is the operator token. `observe` is called with process events such as kills and
        pauses, and `on_steps` with the steps of a running scenario."""
        self.clients = 0  # the number of simulated clients
        self.ticker = Ticker("supervisor", self._poll)
        self._address, self._token = address, token
        self._faults, self._observe = faults, observe
        self._on_steps, self._last_step = on_steps, 0
        self._number = 0
        # The value is -1 until the first poll. That poll's events predate this frontend, and are
        # skipped.
        self._last_event = -1

    @property
    def connected(self) -> bool:
        """Whether the supervisor has answered."""
        return self._last_event >= 0

    def act(self, path: str, wanted: Mapping[str, object]) -> None:
        """Send an action. Raises FaultRefused with the supervisor's reason, or NotServing."""
        status, answer = ask_json(self._address, "POST", path, self._token, ACT_S, wanted)
        if status != ACCEPTED:
            raise FaultRefused(str(answer.get("reason", "the supervisor rejected the request")))

    def _poll(self) -> float:
        try:
            path = f"/state?after={self._number}"
            status, state = ask_json(self._address, "GET", path, self._token, WAIT_S)
            if status == OK:
                self._take(state)
                return 0.0
        except NotServing, KeyError, TypeError, ValueError:
            pass  # the store keeps running if `emporium up` is killed
        return AGAIN_MS

    def _take(self, state: dict[str, Any]) -> None:
        self._number = int(state["number"])
        self.clients = int(state["load"]["clients"])
        self._faults.processes(state["processes"])
        steps = [each for each in state["steps"] if each["number"] > self._last_step]
        if steps:
            self._last_step = steps[-1]["number"]
            if self.connected:  # skip the steps from before this frontend started
                self._on_steps(steps)
        events = state["events"]
        if self._last_event >= 0:
            new = [each for each in events if each["number"] > self._last_event]
            self._observe([_change(each) for each in new])
        self._last_event = max([0, *(each["number"] for each in events)])


def _change(event: dict[str, Any]) -> ObservedChange:
    role, _, replica = str(event["name"]).rpartition("-")
    return ObservedChange(int(event["at"]), str(event["what"]), role, int(replica))
