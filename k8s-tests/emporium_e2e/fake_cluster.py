"""A fake cluster, kubectl and helm that only record calls, for tests without a cluster."""

import json
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from emporium.lab.cluster import fault_injection
from emporium_e2e.client import Kubectl
from emporium_e2e.cluster import OWN, Cluster
from emporium_e2e.settings import Settings
from emporium_tools.errors import ToolError

ALWAYS: Final = ("--namespace=", "--cache-dir=")
"""Options of every command, which aren't recorded."""


@dataclass
class World:
    """The recorded calls, and the answers of kubectl and helm.

    `answers` maps the beginning of a command (without options) to its output, to an error, or to a
    list of these in turn; the last one is repeated.
    """

    done: list[str] = field(default_factory=list)
    answers: dict[str, Any] = field(default_factory=dict)
    broken: set[str] = field(default_factory=set)  # faults that fail

    def run(
        self, command: Sequence[str | Path], _deadline_s: float, *, stdin: bytes = b"", **_: object
    ) -> bytes:
        """The replacement of `client.run`."""
        words = [str(word) for word in command]
        text = " ".join(word for word in words if not word.startswith(ALWAYS))
        self.done.append(text + (f" < {stdin.decode()}" if stdin else ""))
        for beginning, answer in self.answers.items():
            if text.startswith(beginning):
                return self._answer(answer)
        return b""

    @staticmethod
    def _answer(answer: Any) -> bytes:
        if isinstance(answer, list):
            answer = answer.pop(0) if len(answer) > 1 else answer[0]
        if isinstance(answer, Exception):
            raise answer
        if isinstance(answer, bytes):
            return answer
        return answer.encode() if isinstance(answer, str) else json.dumps(answer).encode()


class FakeCluster(Cluster):
    """A cluster that records every fault."""

    kind = OWN
    verbs = frozenset(fault_injection.VERBS)

    def __init__(self, world: World) -> None:
        """Record into `world`."""
        super().__init__(Settings(), "a test")
        self._world = world
        self._tools = {name: Path(name) for name in ("kubectl", "helm")}

    def _record(self, what: str) -> None:
        self._world.done.append(what)
        if what.partition(" ")[0] in self._world.broken:
            raise ToolError(f"{what} failed")

    def kill_process(self, kubectl: Kubectl, pod: str) -> int:
        """Record it."""
        self._record(f"kill {kubectl.namespace}/{pod}")
        return 4711

    def freeze(self, kubectl: Kubectl, pod: str, *, frozen: bool) -> None:
        """Record it."""
        self._record(f"{'freeze' if frozen else 'thaw'} {kubectl.namespace}/{pod}")

    def cut(self, node: str) -> None:
        """Record it."""
        self._record(f"cut {node}")

    def heal(self, node: str) -> None:
        """Record it."""
        self._record(f"heal {node}")

    def crash(self, node: str) -> None:
        """Record it."""
        self._record(f"crash {node}")

    def restart(self, node: str) -> None:
        """Record it."""
        self._record(f"restart {node}")

    def api_stop(self) -> None:
        """Record it."""
        self._record("api-stop")

    def api_start(self) -> None:
        """Record it."""
        self._record("api-start")
