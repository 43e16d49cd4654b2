"""A new store that cannot start says why in its logs, in `/readyz` and in `status`."""

import json
import os
import re
import subprocess
import sys

import pytest

from emporium.cli import main as cli
from emporium.core.contracts.health.absence import Absence
from emporium.core.ops.files import replace_file
from emporium.local import ports
from emporium.local.layout import default_endpoints, port_offsets
from emporium.local.readiness import get_body
from tests.support.processes.up_process import SERVICES
from tests.support.waiting import eventually

pytestmark = pytest.mark.full

COUNTS = {"frontend": 1, "cache": 1, "catalog": 3, "order": 1}


class Store:
    """Processes that find each other by name."""

    def __init__(self, folder, capsys):
        self.folder, self.capsys, self.processes = folder, capsys, []
        base = ports.free_base("127.0.0.1", port_offsets(COUNTS))
        self.endpoints = {each.name: each for each in default_endpoints(COUNTS, base=base)}
        self.dns()

    def dns(self, **faults):
        """Set the faults of each role's resolver."""
        replace_file(self.folder / "dns.json", json.dumps(faults))

    def start(self, *names):
        """Start these processes."""
        addresses = {
            f"EMPORIUM_{role.upper()}": ",".join(
                f"{each.name}.test:{each.port}"
                for each in self.endpoints.values()
                if each.role == role
            )
            for role in COUNTS
        }
        for each in map(self.endpoints.get, names):
            environment = addresses | {
                "PYTHONPATH": f"{SERVICES / 'tests/support/bad_dns'}{os.pathsep}{SERVICES}",
                "BAD_DNS": str(self.folder / "dns.json"),
                "EMPORIUM_ROLE": each.role,
                "EMPORIUM_ID": str(each.replica),
                "EMPORIUM_DATA_DIR": str(self.folder / each.name),
                "EMPORIUM_OUTPUT_DIR": str(self.folder),
                "EMPORIUM_CACHE_MODE": "server",
                "EMPORIUM_HEARTBEAT_INTERVAL_MS": "250",
            }
            with (self.folder / f"{each.name}.log").open("wb") as log:
                command = [sys.executable, "-m", "emporium", each.role]
                self.processes.append(
                    subprocess.Popen(command, env=environment, stdout=log, stderr=log)
                )

    def readyz(self, name):
        """The body, or "" without a response."""
        _, body = get_body("127.0.0.1", self.endpoints[name].health_port, "/readyz", 5)
        assert b".test" not in body
        return body.decode().strip()

    def expect(self, name, cause):
        """The process names this cause in `/readyz`, and once in its log."""
        log = self.folder / f"{name}.log"
        eventually(lambda: cause.remedy in self.readyz(name), f"the reason of {name}")
        eventually(lambda: cause.remedy in log.read_text(), f"the warning of {name}")
        named = re.findall(r"([a-z]+-\d)[,:]", log.read_text())
        assert len(named) == len({*named})

    def status(self):
        """The exit code and the output."""
        code = cli.main(["status", "--url", self.endpoints["frontend-0"].url])
        return code, self.capsys.readouterr().out

    def expect_status(self, text):
        """Wait until `status` says this, and return its output."""
        code, output = eventually(lambda: text in (found := self.status())[1] and found, text)
        assert code == 1
        return output

    def expect_ready(self):
        """Every process becomes ready, and the store healthy."""
        for name in self.endpoints:
            eventually(lambda name=name: self.readyz(name) == "ready", f"{name} is ready")
        eventually(lambda: self.status()[0] == 0, "a healthy store")


@pytest.fixture
def store(tmp_path, capsys):
    """A store of which nothing runs yet."""
    found = Store(tmp_path, capsys)
    yield found
    for process in found.processes:
        process.terminate()
    for process in found.processes:
        process.wait(60)


@pytest.mark.parametrize(
    ("fault", "cause"), [("hangs", Absence.NO_DNS), ("fails", Absence.UNRESOLVED)]
)
def test_every_role_says_that_it_lacks_dns(store, fault, cause):
    """The store starts by itself once DNS works."""
    store.dns(**dict.fromkeys(COUNTS, fault))
    store.start(*store.endpoints)
    for name in ("catalog-0", "frontend-0", "cache-0"):
        store.expect(name, cause)
    eventually(lambda: cause.remedy in (store.folder / "order-0.log").read_text(), "the warning")
    assert f"catalog-2 cannot be reached: {cause.text}" in store.expect_status(cause.remedy)
    store.dns()
    store.expect_ready()


def test_a_new_group_says_which_replica_it_waits_for(store):
    """A majority is not enough for the first start."""
    store.start(*(store.endpoints.keys() - {"catalog-2"}))
    eventually(lambda: "catalog-2: " + Absence.REFUSED.text in store.readyz("catalog-0"), "why")
    assert "all its replicas" in store.expect_status("catalog-2 cannot be reached")
    store.start("catalog-2")
    store.expect_ready()


def test_replicas_that_cannot_reach_each_other_are_first_told_to_check_their_links(store):
    """The frontend reaches them all, and none has a vote, as after a lost majority."""
    store.dns(catalog="fails")
    store.start(*store.endpoints)
    store.expect("catalog-0", Absence.UNRESOLVED)
    output = store.expect_status("all its replicas reach each other")
    assert output.index("DNS") < output.index("Replacing a group")
    store.dns()
    store.expect_ready()
