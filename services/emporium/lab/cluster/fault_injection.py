"""The queue through which the scenario job asks an external agent to inject faults.

The job's pod may only delete pods of its namespace. To kill a process with SIGKILL, freeze a pod,
lose a disk, partition a node, run Helm or stop the API server, it asks a **fault agent** outside
the cluster through a queue of files: `CommandQueue.ask` writes a request and waits for the
response. In the job's pod, the agent uses `kubectl exec` to run `python3 -m
emporium.lab.cluster.fault_injection` with one of these commands:

    next --wait 20    print the oldest pending request as JSON, or {} if none arrives
    answer ID JSON    {"ok": true, ...} or {"ok": false, "reason": "..."}
    pack              write the report directory as a tar archive

Requests are numbered, so that a duplicate response, or an exec that is interrupted and repeated,
does no harm. Files are renamed into place, so that a reader never sees a partial file.
"""

import argparse
import json
import os
import sys
import tarfile
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, BinaryIO, Final

from emporium.lab.cluster.port import DeadlinePassedError, FaultInjectionError, wait_until

FOLDER: Final = "fault-agent"
"""The queue's subdirectory in the report directory."""
REPORT: Final = "/report"
ANSWER_S: Final = 600.0
"""The timeout for the agent's response. A rollout of all roles on a slow cluster takes minutes."""

KILL_PROCESS, FREEZE, THAW, LOSE_DISK = "kill-process", "freeze", "thaw", "lose-disk"
CUT_NODE, HEAL_NODE, DRAIN_NODE, UNCORDON_NODE = (
    "cut-node",
    "heal-node",
    "drain-node",
    "uncordon-node",
)
EVICT_POD, CRASH_NODE, RESTART_NODE = "evict-pod", "crash-node", "restart-node"
UPGRADE, ROLLBACK, API_OUTAGE, COLLECT = "upgrade", "rollback", "api-outage", "collect"
SCALE, FORCE_DELETE = "scale", "force-delete"
"""The verbs that scale a StatefulSet, and that delete a running pod without a grace period. They
are not among the fault agent's `VERBS`, because the job's pod has these permissions."""
VERBS: Final = (
    *(KILL_PROCESS, FREEZE, THAW, LOSE_DISK),
    *(CUT_NODE, HEAL_NODE, DRAIN_NODE, UNCORDON_NODE),
    *(EVICT_POD, CRASH_NODE, RESTART_NODE),
    *(UPGRADE, ROLLBACK, API_OUTAGE, COLLECT),
)


@dataclass(frozen=True, slots=True)
class FaultRequest:
    """A fault to be injected. `parameters` has its target: a pod's member name, a node, Helm
    values."""

    id: int
    verb: str
    parameters: dict[str, str]

    def to_json(self) -> str:
        """Serialize the request as one line of JSON."""
        return json.dumps({"id": self.id, "verb": self.verb, "parameters": self.parameters})


class CommandQueue:
    """Fault requests and their responses, stored as files in one directory."""

    def __init__(self, report: Path) -> None:
        """Use the queue in the scenario job's report directory, `report`."""
        self.folder = report / FOLDER

    def ask(
        self, verb: str, parameters: Mapping[str, str], deadline_s: float = ANSWER_S
    ) -> dict[str, Any]:
        """Request a fault, and return the agent's response. Raises FaultInjectionError if the agent
        fails or does not respond in time."""
        self.folder.mkdir(parents=True, exist_ok=True)
        number = 1 + max((request.id for request in self._requests()), default=0)
        _write(
            self._path("request", number), FaultRequest(number, verb, dict(parameters)).to_json()
        )
        answer = self._path("answer", number)
        try:
            wait_until(answer.exists, deadline_s, f"the fault agent has completed {verb}")
        except DeadlinePassedError as error:
            raise FaultInjectionError(str(error)) from error
        content: dict[str, Any] = json.loads(answer.read_text("utf-8"))
        if content.get("ok") is not True:
            reason = content.get("reason", "the fault agent gave no reason")
            raise FaultInjectionError(f"{verb} {dict(parameters)}: {reason}")
        return content

    def next(self, wait_s: float) -> FaultRequest | None:
        """The oldest pending request, or None if none arrives within `wait_s`."""
        found: list[FaultRequest] = []

        def found_one() -> bool:
            found.extend(r for r in self._requests() if not self._path("answer", r.id).exists())
            return bool(found)

        try:
            wait_until(found_one, wait_s, "a request arrives")
        except DeadlinePassedError:
            return None
        return found[0]

    def answer(self, number: int, content: Any) -> None:
        """Store the response to a request, and ignore duplicates. Raises ValueError if the response
        lacks `ok` or the request is unknown."""
        if not (isinstance(content, dict) and content.get("ok") in (True, False)):
            raise ValueError('the response must be a JSON object with "ok": true or false')
        if not self._path("request", number).exists():
            raise ValueError(f"unknown request {number}")
        path = self._path("answer", number)
        if not path.exists():
            _write(path, json.dumps(content))

    def _path(self, kind: str, number: int) -> Path:
        return self.folder / f"{kind}-{number:06}.json"

    def _requests(self) -> list[FaultRequest]:
        """All requests, the oldest first."""
        paths = sorted(self.folder.glob("request-*.json"))
        return [FaultRequest(**json.loads(path.read_text("utf-8"))) for path in paths]


def _write(path: Path, text: str) -> None:
    """Write a file so that a reader sees all of it or none."""
    part = path.with_suffix(".part")
    part.write_text(text + "\n", encoding="utf-8")
    part.replace(path)


def pack(report: Path, to: BinaryIO) -> None:
    """Write the report directory as a tar archive, without the queue."""
    with tarfile.open(fileobj=to, mode="w|") as archive:
        for path in sorted(report.iterdir()):
            if path.name != FOLDER:
                archive.add(path, arcname=path.name)


def main(arguments: Sequence[str]) -> int:
    """Run one command of the fault agent. Exit code 2 for an invalid response."""
    parser = argparse.ArgumentParser(prog="emporium.lab.cluster.fault_injection")
    parser.add_argument(
        "--report", type=Path, default=Path(REPORT), help=f"report directory (default: {REPORT})"
    )
    verbs = parser.add_subparsers(dest="verb", required=True)
    next_request = verbs.add_parser("next", help="print the oldest pending fault request")
    next_request.add_argument(
        "--wait",
        type=float,
        default=20.0,
        metavar="S",
        help="seconds to wait for a request (default: 20)",
    )
    answer = verbs.add_parser("answer", help="record the result of a fault request")
    answer.add_argument("id", type=int, help="ID of the request")
    answer.add_argument("json", help='result as a JSON object with a boolean "ok" field')
    verbs.add_parser("pack", help="write the report directory to stdout as a tar archive")
    chosen = parser.parse_args(arguments)
    queue = CommandQueue(chosen.report)
    if chosen.verb == "pack":
        pack(chosen.report, sys.stdout.buffer)
    elif chosen.verb == "next":
        request = queue.next(chosen.wait)
        print(json.dumps(asdict(request) if request else {}))
    else:
        try:
            queue.answer(chosen.id, json.loads(chosen.json))
        except ValueError as error:
            print(f"emporium.lab.cluster.fault_injection: {error}", file=sys.stderr)
            return 2
    return os.EX_OK


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
