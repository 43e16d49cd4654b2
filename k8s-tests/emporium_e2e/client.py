"""kubectl and helm as subprocesses with deadlines, and HTTP of a service through a port-forward."""

import contextlib
import json
import os
import re
import select
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from emporium_tools.errors import DeadlineError, ToolError
from emporium_tools.programs import end_group, run, tail
from emporium_tools.signals import deferred

ASK_S: Final = 30.0
POLL_S: Final = 0.5
FORWARDED: Final = re.compile(rb"Forwarding from 127\.0\.0\.1:(\d+)")
FORWARD_S: Final = 20.0


def wait_until(
    what: str,
    deadline_s: float,
    condition: Callable[[], object],
    state: Callable[[], str] = lambda: "",
) -> None:
    """Check until the condition is true; a ToolError counts as false. Raises DeadlineError with the
    actual `state`."""
    end = time.monotonic() + deadline_s
    failure = ""
    while True:
        try:
            if condition():
                return
            failure = ""
        except ToolError as error:
            failure = str(error)
        if time.monotonic() > end:
            detail = failure or state()
            raise DeadlineError(f"timed out after {deadline_s:g} s waiting until {what}", detail)
        time.sleep(POLL_S)


@dataclass(frozen=True, slots=True)
class Kubectl:
    """kubectl for one namespace of one cluster. An empty `context` is the kubeconfig's own."""

    program: Path
    namespace: str
    kubeconfig: Path | None = None
    context: str = ""
    cache: Path | None = None

    @property
    def env(self) -> Mapping[str, str]:
        """The environment of kubectl and helm."""
        return os.environ | ({"KUBECONFIG": str(self.kubeconfig)} if self.kubeconfig else {})

    def command(self, *words: str) -> list[str]:
        """The words of a command."""
        options = [f"--context={self.context}"] if self.context else []
        options += [f"--cache-dir={self.cache}"] if self.cache else []
        return [str(self.program), *options, f"--namespace={self.namespace}", *words]

    def raw(self, *words: str, deadline_s: float = ASK_S, stdin: bytes = b"") -> bytes:
        """The output of a command. Raises ToolError."""
        return run(self.command(*words), deadline_s, stdin=stdin, env=self.env)

    def text(self, *words: str, deadline_s: float = ASK_S, stdin: bytes = b"") -> str:
        """The output as text, without the last line end. Raises ToolError."""
        return self.raw(*words, deadline_s=deadline_s, stdin=stdin).decode().rstrip("\n")

    def get(self, *words: str) -> dict[str, Any]:
        """An object, or a list with `items`. Raises ToolError."""
        found = json.loads(self.raw("get", *words, "--output=json"))
        if not isinstance(found, dict):
            raise ToolError(f"kubectl get {' '.join(words)} did not return a JSON object")
        return found

    def items(self, *words: str) -> list[dict[str, Any]]:
        """The objects of a list."""
        return list(self.get(*words)["items"])

    def find(self, *words: str) -> dict[str, Any] | None:
        """One object; None when it doesn't exist. Raises ToolError."""
        output = self.raw("get", *words, "--ignore-not-found", "--output=json")
        return dict(json.loads(output)) if output.strip() else None

    def apply(self, *objects: Mapping[str, Any]) -> None:
        """Create or change objects."""
        lines = json.dumps({"apiVersion": "v1", "kind": "List", "items": list(objects)})
        self.raw("apply", "--filename=-", stdin=lines.encode())

    def execute(self, pod: str, *words: str, deadline_s: float = ASK_S) -> bytes:
        """Run a command in a pod. Returns its output. Raises ToolError."""
        return self.raw("exec", pod, "--", *words, deadline_s=deadline_s)

    def start(self, *words: str, errors_too: bool = False) -> subprocess.Popen[bytes]:
        """Start a command that goes on, with its output in a pipe. The caller ends it."""
        return subprocess.Popen(
            self.command(*words),
            env=self.env,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT if errors_too else subprocess.DEVNULL,
            process_group=0,
        )

    @contextlib.contextmanager
    def forward(self, target: str, port: int) -> Iterator[str]:
        """The base URL of a port of `service/NAME` or `pod/NAME` while the block runs."""
        with contextlib.ExitStack() as stack:
            with deferred():
                child = self.start("port-forward", target, f":{port}", errors_too=True)
                stack.enter_context(child)
                stack.callback(end_group, child)
            yield f"http://127.0.0.1:{_forwarded_port(child, target)}"


def _forwarded_port(child: subprocess.Popen[bytes], target: str) -> int:
    """The local port of a started port-forward. Raises DeadlineError."""
    output = child.stdout
    if output is None:
        raise ToolError("port-forward was started without a pipe")
    end, text = time.monotonic() + FORWARD_S, b""
    while not (found := FORWARDED.search(text)):
        ready, _, _ = select.select([output], [], [], max(0.0, end - time.monotonic()))
        piece = os.read(output.fileno(), 4096) if ready else b""
        if not piece:
            last_lines = tail(text.decode(errors="replace"))
            raise DeadlineError(f"port-forward to {target} failed{last_lines}")
        text += piece
    return int(found[1])


@dataclass(frozen=True, slots=True)
class Helm:
    """One release, in the namespace and cluster of a kubectl."""

    program: Path
    kubectl: Kubectl
    release: str
    chart: Path

    def raw(self, *words: str, deadline_s: float = ASK_S) -> bytes:
        """The output of a command. Raises ToolError."""
        context = [f"--kube-context={self.kubectl.context}"] if self.kubectl.context else []
        command = [str(self.program), *context, f"--namespace={self.kubectl.namespace}", *words]
        return run(command, deadline_s, env=self.kubectl.env)

    def install(self, *words: str, wait_s: float) -> None:
        """Install the chart and wait until all pods are ready."""
        self._wait("install", self.release, str(self.chart), *words, wait_s=wait_s)

    def upgrade(self, *words: str, wait_s: float) -> int:
        """Upgrade with the current values and these. Returns the revision once all pods are
        ready."""
        self._wait(
            *("upgrade", self.release, str(self.chart), "--reset-then-reuse-values", *words),
            wait_s=wait_s,
        )
        return self.revision()

    def begin_upgrade(self, *words: str) -> None:
        """Upgrade without a wait; the pods show the effect."""
        self.raw(*("upgrade", self.release, str(self.chart), "--reset-then-reuse-values", *words))

    def rollback(self, *, wait_s: float) -> int:
        """Go back to the values before. Returns the new revision once all pods are ready."""
        self._wait("rollback", self.release, wait_s=wait_s)
        return self.revision()

    def rollback_to_rendered_secret(self, revision: int, *, wait_s: float) -> None:
        """Go back to a revision of a chart before 0.8.0. Helm 3.19 fails the first time, because
        the Secret exists but is not in the current revision."""
        try:
            self._wait("rollback", self.release, str(revision), wait_s=wait_s)
        except ToolError as error:
            if "no Secret with the name" not in str(error):
                raise
            self._wait("rollback", self.release, str(revision), wait_s=wait_s)

    def test(self, wait_s: float) -> str:
        """Run the chart's own tests. Returns their output."""
        words = ("test", self.release, "--logs", f"--timeout={wait_s:g}s")
        return self.raw(*words, deadline_s=wait_s + ASK_S).decode()

    def uninstall(self, wait_s: float) -> None:
        """Remove the release and wait until its objects are gone."""
        self._wait("uninstall", self.release, wait_s=wait_s)

    def revision(self) -> int:
        """The newest revision."""
        return max(int(one["revision"]) for one in self.history())

    def history(self) -> list[dict[str, Any]]:
        """Every revision, the oldest first."""
        return list(json.loads(self.raw("history", self.release, "--output=json")))

    def values(self, revision: int) -> dict[str, Any]:
        """The values of a revision."""
        output = self.raw("get", "values", self.release, f"--revision={revision}", "--output=json")
        return json.loads(output) or {}

    def _wait(self, *words: str, wait_s: float) -> None:
        self.raw(*words, "--wait", f"--timeout={wait_s:g}s", deadline_s=wait_s + ASK_S)
