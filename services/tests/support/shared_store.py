"""Lets the tests of a file share a store in any order."""

from emporium.local.launcher import Launcher
from emporium.local.readiness import first_not_ready
from tests.support.waiting import eventually


def repaired(launcher: Launcher) -> Launcher:
    """Start the processes that earlier tests stopped, and wait until the store is ready. Call it
    before each test rather than after it, so that the last test costs no repair."""

    def ready() -> bool:
        for endpoint in launcher.plan.endpoints:
            if launcher.state(endpoint.name) == "dead":
                launcher.start(endpoint.name)
        return first_not_ready(launcher) is None

    eventually(ready, "the shared store is ready", every_s=0.1)
    return launcher
