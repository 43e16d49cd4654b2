"""A frontend's client for the supervisor of `emporium up`.

A thread long-polls the supervisor's state: the dead and paused processes, the actions applied to
them, and the simulated load. Another thread saves the cluster history there (`saved_history.py`).
A store without a supervisor does not use this module.
"""

from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from emporium.core.ops.config.setting_kinds import Address
from emporium.core.ops.errors import FaultRefused, NotServing
from emporium.core.ops.json_client import ask_json
from emporium.core.ops.ticker import Ticker
from emporium.roles.frontend.monitor.fault_watch import FaultWatch
from emporium.roles.frontend.monitor.history import SAME_MS, ObservedChange
from emporium.roles.frontend.monitor.peers import FRONTEND
from emporium.roles.frontend.monitor.saved_history import SavedHistory

OK, ACCEPTED = 200, 202
WAIT_S: Final = 12.0
"""The timeout of a long poll. The supervisor responds within ten seconds."""
ACT_S: Final = 10.0
AGAIN_MS: Final = 1_000.0
SAVE_MS: Final = 1_000.0


class SupervisorClient:
    """Polls the supervisor's state, and sends it actions."""

    def __init__(
        self,
        address: Address,
        token: str,
        faults: FaultWatch,
        observe: Callable[[list[ObservedChange]], None],
        on_steps: Callable[[list[dict[str, Any]]], None] = lambda _: None,
        on_saved: Callable[[SavedHistory], None] = lambda _: None,
        to_save: Callable[[], SavedHistory | None] = lambda: None,
    ) -> None:
        """`token` is the operator token. `observe` is called with process events such as kills and
        pauses, and `on_steps` with the steps of a running scenario. `on_saved` is called once with
        the saved history, and `to_save` returns the history while this frontend maintains it."""
        self.clients = 0  # the number of simulated clients
        self.ticker = Ticker("supervisor", self._poll)
        self.saver = Ticker("history", self._save)
        self._on_saved, self._to_save = on_saved, to_save
        self._sent = (0, 0)  # the number of the last saved change, and the last saved second
        self._address, self._token = address, token
        self._faults, self._observe = faults, observe
        self._on_steps, self._last_step = on_steps, 0
        self._number = 0
        self._last_event = -1  # until the first poll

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

    def _save(self) -> float:
        """Send the part of the history that the supervisor lacks, or all of it after a failure."""
        (number, second), self._sent = self._sent, (0, 0)
        if saved := self._to_save():
            changes = tuple(each for each in saved.part.changes if each.number > number)
            if any((each.what, each.role) == ("healthy", FRONTEND) for each in changes):
                changes = saved.part.changes  # that frontend may have saved its own meanwhile
            seconds = tuple(each for each in saved.part.seconds if each.at > second)
            new = replace(saved, part=replace(saved.part, changes=changes, seconds=seconds))
            with suppress(FaultRefused, NotServing):
                self.act("/history", msgspec.to_builtins(new))
                self._sent = (
                    changes[-1].number if changes else number,
                    seconds[-1].at if seconds else second,
                )
        return SAVE_MS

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
        if self.connected:
            self._observe([_change(each) for each in events if each["number"] > self._last_event])
        else:
            # These events predate this frontend. Only a saved history can lack some of them.
            saved = msgspec.convert(state.get("history", {}), SavedHistory)
            self._observe([_change(e) for e in events if saved.at and e["at"] > saved.at - SAME_MS])
            self._on_saved(saved)
        self._last_event = max([0, *(each["number"] for each in events)])


def _change(event: dict[str, Any]) -> ObservedChange:
    role, _, replica = str(event["name"]).rpartition("-")
    return ObservedChange(int(event["at"]), str(event["what"]), role, int(replica))
