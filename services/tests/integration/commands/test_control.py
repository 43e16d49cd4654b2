"""The supervisor's control route and the frontend's end of it, over a real connection."""

import http.client
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import cast

import pytest

from emporium.cli.shared.options import chosen_names
from emporium.core.ops.config.setting_kinds import Address
from emporium.core.ops.errors import FaultRefused, NotServing
from emporium.lab.control import Control, ControlServer
from emporium.lab.workload.load_process import LoadProcess
from emporium.local.errors import LocalError
from emporium.local.event_file import add_event
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.layout import DEFAULT_COUNTS, Endpoint, Plan, default_endpoints
from emporium.roles.frontend.monitor.fault_watch import FaultWatch
from emporium.roles.frontend.monitor.history import ObservedChange
from emporium.roles.frontend.monitor.supervisor import SupervisorClient
from tests.support.waiting import eventually

TOKEN = "an-operators-token"


class FakeLauncher:
    """Processes that are only names."""

    def __init__(self, root: Path) -> None:
        self.folder = StoreFolder(root)
        self.plan = Plan("bookstore", "off", default_endpoints(DEFAULT_COUNTS))
        self.states = {each.name: "up" for each in self.plan.endpoints}

    def endpoint(self, name: str) -> Endpoint:
        """Raise LocalError for an unknown one."""
        return self.plan.endpoint(name)

    def key(self, name: str) -> None:
        """Raise LocalError for a dead one."""
        if self.states[name] == "dead":
            raise LocalError(f"{name} doesn't run")

    def state(self, name: str) -> str:
        """Up, paused or dead."""
        return self.states[name]

    def _become(self, name: str, state: str, what: str) -> None:
        self.states[name] = state
        add_event(self.folder.events_file, what, name)

    def kill(self, name: str) -> None:
        """It is dead."""
        self.key(name)
        self._become(name, "dead", "kill")

    def start(self, name: str) -> None:
        """It runs."""
        self._become(name, "up", "start")

    def pause(self, name: str) -> None:
        """It is paused."""
        self._become(name, "paused", "pause")

    resume = start


class Ends:
    """Both ends."""

    def __init__(self, root: Path) -> None:
        self.launcher = FakeLauncher(root)
        self.launcher.start("order-1")  # before the frontend looks: no news
        self.control = Control(cast("Launcher", self.launcher))
        self.control.update(self.launcher.states)
        self.server = ControlServer(self.control, TOKEN)
        self.server.start()
        self.seen: list[ObservedChange] = []
        self.faults = FaultWatch(self.seen.extend, 1_000.0)
        self.supervisor = self.client(TOKEN)
        self.supervisor.ticker.start()

    def client(self, token: str) -> SupervisorClient:
        """A frontend's end."""
        host, _, port = self.server.address.rpartition(":")
        return SupervisorClient(Address(host, int(port)), token, self.faults, self.seen.extend)


@pytest.fixture
def ends(tmp_path: Path) -> Iterator[Ends]:
    """A control route that a frontend follows."""
    made = Ends(tmp_path)
    yield made
    made.supervisor.ticker.stop()
    made.server.stop()


def test_a_kill_is_done_and_is_in_the_history(ends: Ends) -> None:
    """With the time at which it was done."""
    eventually(lambda: ends.supervisor.connected, "the frontend has the state")
    ends.supervisor.act("/processes", {"action": "kill", "target": "order-2"})
    eventually(lambda: ends.faults.of("order", 2), "the fault is known")
    assert ends.faults.of("order", 2) == [{"kind": "dead", "from": None, "ms": None}]
    assert [(each.what, each.role, each.replica) for each in ends.seen] == [("kill", "order", 2)]
    ends.launcher.start("order-2")  # by a command in another terminal
    ends.control.update(ends.launcher.states)
    eventually(lambda: len(ends.seen) > 1, "the start is known")
    assert ends.seen[-1].what == "start"
    assert ends.faults.of("order", 2) == []


def test_the_supervisor_follows_a_rotation_of_the_operator_token(ends: Ends) -> None:
    """`up` keeps running while the frontends restart with the new token."""
    new = "a-new-token-0123456789"
    path = ends.launcher.folder.token_file
    path.write_text(f"{new}\n{TOKEN}\n")
    for token, target in ((new, "order-0"), (TOKEN, "order-1")):
        ends.client(token).act("/processes", {"action": "kill", "target": target})
    path.write_text(f"{new}\n")
    with pytest.raises(FaultRefused, match="token"):
        ends.client(TOKEN).act("/processes", {"action": "kill", "target": "order-2"})


def test_a_role_names_those_that_a_command_is_for(tmp_path: Path) -> None:
    """`emporium start order` starts the dead ones, and fails where none is dead."""
    fake = FakeLauncher(tmp_path)
    fake.states |= {"order-0": "dead", "order-2": "dead"}
    launcher = cast("Launcher", fake)
    assert chosen_names(launcher, ["order"], ("dead",)) == ["order-0", "order-2"]
    assert chosen_names(launcher, ["order", "order-0"], ("up",)) == ["order-1", "order-0"]
    assert chosen_names(launcher, ["order"], ("paused",)) == ["order-0", "order-1", "order-2"]
    with pytest.raises(LocalError, match=r"ordre-0.*order-0"):
        chosen_names(launcher, ["ordre-0"])


def test_a_load_that_is_there_isnt_started_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its customers go on buying."""
    started: list[subprocess.Popen[bytes]] = []

    def start(_load: LoadProcess, _clients: int) -> subprocess.Popen[bytes]:
        started.append(subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE))
        return started[-1]

    monkeypatch.setattr(LoadProcess, "_start", start)
    load = LoadProcess(cast("Launcher", FakeLauncher(tmp_path)))
    for clients in (4, 4, 16, 0, 0):
        load.run(clients)
        assert load.clients == clients
    assert [each.poll() is None for each in started] == [False, False]
    for each in started:
        each.communicate()


def test_what_cant_be_done_is_refused_with_the_reason(ends: Ends) -> None:
    """In the words of the command line."""
    for wanted, reason in (
        ({"action": "kill", "target": "order-9"}, "order-9"),
        ({"action": "burn", "target": "order-1"}, "kill, start, pause, resume"),
        ({"target": "order-1"}, "action"),
    ):
        with pytest.raises(FaultRefused, match=reason):
            ends.supervisor.act("/processes", wanted)
    with pytest.raises(FaultRefused, match="64"):
        ends.supervisor.act("/load", {"clients": 65})


def test_a_stranger_may_neither_look_nor_act(ends: Ends) -> None:
    """The port is open to every program of this machine."""
    stranger = ends.client("a-guess")
    with pytest.raises(FaultRefused, match="token"):
        stranger.act("/processes", {"action": "kill", "target": "order-2"})
    assert ends.launcher.states["order-2"] == "up"
    stranger.ticker.start()
    stranger.ticker.stop()
    assert stranger.ticker.join(5.0)
    assert not stranger.connected


def test_without_a_supervisor_the_frontend_says_so(ends: Ends) -> None:
    """`up` was killed, and the store runs on."""
    ends.server.stop()
    with pytest.raises(NotServing):
        ends.supervisor.act("/load", {"clients": 4})


@pytest.mark.parametrize(
    ("token", "path", "length", "status"),
    [
        ("a-guess", "/load", "-1", 401),
        ("a-guess", "/load", "14", 401),
        (TOKEN, "/load", "-1", 400),
        (TOKEN, "/load", "many", 400),
        (TOKEN, "/load", "4097", 400),
        (TOKEN, "/typo", "14", 404),
    ],
)
def test_a_request_is_rejected_before_its_body_is_read(
    ends: Ends, token: str, path: str, length: str, status: int
) -> None:
    """The test sends no body. The connection closes, or a body would pass for the next request."""
    headers = {"Authorization": f"Bearer {token}", "Content-Length": length}
    with closing(http.client.HTTPConnection(ends.server.address, timeout=10)) as connection:
        connection.request("POST", path, headers=headers)
        with connection.getresponse() as response:
            assert (response.status, response.will_close) == (status, True)
