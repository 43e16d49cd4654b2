"""The destination of an installation: a release in a namespace of a kubeconfig context."""

import json
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

from emporium_images.source import PLATFORMS
from emporium_tools.errors import ProgramError, ToolError
from emporium_tools.programs import run, tail

QUERY_S: Final = 120
Object = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Target:
    """Every command names the context, because the current one can change during a build."""

    context: str
    namespace: str
    release: str

    @property
    def selector(self) -> str:
        """kubectl's option that selects the release's objects."""
        return f"--selector=app.kubernetes.io/instance={self.release}"

    def log_in(self) -> None:
        """Make the first request with the user's terminal and without a deadline, because a
        credential plugin may prompt for a login. Raises ToolError."""
        command = self.kubectl("get", "--raw=/version")
        try:
            status = subprocess.run(command, stdout=subprocess.DEVNULL, check=False).returncode
        except FileNotFoundError:
            raise ToolError("kubectl is not installed") from None
        if status:
            raise ToolError(f"cannot query the cluster of context {self.context}; see above")

    def kubectl(self, *words: str) -> list[str]:
        """A kubectl command for the namespace."""
        return ["kubectl", "--context", self.context, "-n", self.namespace, *words]

    def helm(self, verb: str, *words: str) -> list[str]:
        """A Helm command for the release."""
        scope = ("--kube-context", self.context, "-n", self.namespace)
        return ["helm", *scope, *verb.split(), self.release, *words]

    def get(self, *words: str) -> list[Object] | None:
        """List objects. Returns None without the permission. Raises ToolError."""
        command = self.kubectl("get", *words, "--output=json", "--ignore-not-found")
        try:
            output = run(command, QUERY_S)
        except ProgramError as error:
            if "(Forbidden)" in error.output:
                return None
            cause = tail(error.output)
            raise ToolError(f"cannot query the cluster of context {self.context}{cause}") from None
        if not output.strip():
            return []
        found = json.loads(output)
        return list(found.get("items", [found]))

    def parse(self, documents: Sequence[str]) -> list[Object]:
        """kubectl parses the YAML, because the installer has only the standard library."""
        options = ("--dry-run=client", "--validate=false", "--output=json", "--filename=-")
        stdin = "\n---\n".join(documents).encode()
        text = run(self.kubectl("create", *options), QUERY_S, stdin=stdin).decode()
        objects = []
        while text := text.lstrip():
            parsed, end = json.JSONDecoder().raw_decode(text)
            objects.append(parsed)
            text = text[end:]
        return objects


def current_context() -> str:
    """kubectl's current context. Raises ToolError."""
    try:
        return run(["kubectl", "config", "current-context"], QUERY_S).decode().strip()
    except ProgramError as error:
        raise ToolError(
            f"kubectl has no current context{tail(error.output)}",
            "select one with `kubectl config use-context NAME`, or run `make kind-up`",
        ) from None


def usual_namespace(context: str, release: str) -> str:
    """`shop`, unless `make kind-up` of release 0.6 or older has put the store into `default`.
    Raises ToolError."""
    if context != "kind-emporium":
        return "shop"
    old, new = (Target(context, namespace, release) for namespace in ("default", "shop"))
    # An installed store holds the node port, and an uninstalled one leaves its data in claims.
    installed = [each for each in (old, new) if each.get("services", each.selector)]
    with_data = [each for each in (new, old) if each.get("pvc", each.selector)]
    chosen, *others = dict.fromkeys(each.namespace for each in installed + with_data or [new])
    for other in others:
        print(f"The namespace {other} has a store too. NAMESPACE={other} selects it.", flush=True)
    return chosen


def node_platforms(nodes: Sequence[Object]) -> list[str]:
    """The supported platforms of the nodes; empty if no node is visible. Raises ToolError."""
    found = {"{operatingSystem}/{architecture}".format_map(n["status"]["nodeInfo"]) for n in nodes}
    supported = sorted(found.intersection(PLATFORMS))
    if others := ", ".join(sorted(found.difference(PLATFORMS))):
        if not supported:
            raise ToolError(f"the nodes run {others}; supported: {', '.join(PLATFORMS)}")
        print(f"WARNING: keep the pods off the {others} nodes with nodeSelector.", file=sys.stderr)
    return supported
