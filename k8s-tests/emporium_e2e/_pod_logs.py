"""Saves the logs of pods while they run, because Kubernetes deletes a replaced pod's log."""

import contextlib
import subprocess
import threading
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final

from emporium_e2e.client import Kubectl
from emporium_tools.programs import end_group

NAME_AND_START: Final = (
    "--output=jsonpath={.metadata.name}"
    ' {.status.containerStatuses[0].state.running.startedAt}{"\\n"}'
)


@contextlib.contextmanager
def saving_logs(kubectl: Kubectl, selector: str, directory: Path) -> Iterator[None]:
    """Write `POD-START.log` for each run of the selected pods during the block."""
    directory.mkdir(parents=True, exist_ok=True)
    with kubectl.start("get", "pods", f"--selector={selector}", "--watch", NAME_AND_START) as watch:
        reader = threading.Thread(target=_follow, args=(kubectl, watch.stdout, directory))
        reader.start()
        try:
            yield
        finally:
            end_group(watch)
            reader.join()


def _follow(kubectl: Kubectl, changes: Iterable[bytes], directory: Path) -> None:
    followed = set()
    with contextlib.ExitStack() as followers:
        for line in changes:
            pod, _, start = line.decode().strip().partition(" ")
            if not start or line in followed:
                continue
            followed.add(line)
            with (directory / f"{pod}-{start.replace(':', '')}.log").open("wb") as file:
                follower = subprocess.Popen(
                    kubectl.command("logs", pod, "--follow", "--timestamps"),
                    env=kubectl.env,
                    stdin=subprocess.DEVNULL,
                    stdout=file,
                    stderr=subprocess.STDOUT,
                )
            followers.enter_context(follower)
            followers.callback(follower.kill)
