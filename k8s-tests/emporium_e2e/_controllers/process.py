"""Runs controllers beside the local cluster's control plane."""

import json
import os
import socket
import subprocess
from collections.abc import Iterator, Mapping
from concurrent.futures import Executor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import requests

from emporium.client.addresses import direct_request
from emporium_e2e._namespaces import thread_in
from emporium_e2e.client import ASK_S, Kubectl
from emporium_e2e.cluster import Cluster
from emporium_tools.errors import ToolError
from emporium_tools.programs import Words, end_group, started, tail


@dataclass(frozen=True, slots=True)
class Fabric:
    """The control plane's network namespace. Only `thread` can connect to its ports."""

    kubectl: Kubectl
    thread: Executor
    directory: Path  # for configuration and data
    logs: Path

    @property
    def kubeconfig(self) -> Path:
        """The administrator's kubeconfig for processes in the namespace."""
        return self.directory / "kubeconfig"

    def free_port(self) -> int:
        """A port that nothing in the namespace listens on."""
        with self.thread.submit(socket.socket).result() as probe:
            probe.bind(("", 0))
            return int(probe.getsockname()[1])

    @contextmanager
    def running(
        self, name: str, command: Words, env: Mapping[str, str] | None = None
    ) -> Iterator[None]:
        """Run a program during the block, with its output in `logs`. Of this process's environment
        it gets only PATH. Raises ToolError after the block if the program has exited."""
        own = {"HOME": str(self.directory), "KUBECONFIG": str(self.kubeconfig)}
        environment = {"PATH": os.environ["PATH"], **own, **(env or {})}
        namespace = self.thread.submit(os.path.realpath, "/proc/thread-self").result()
        words = ["nsenter", f"--net={namespace}/ns/net", *map(str, command)]
        path = self.logs / f"{name}.log"
        with ExitStack() as stack:
            log = stack.enter_context(path.open("w", encoding="utf-8"))
            child = stack.enter_context(
                started(
                    words, cwd=self.directory, env=environment, stdout=log, stderr=subprocess.STDOUT
                )
            )
            stack.callback(end_group, child)
            try:
                yield
            finally:
                if child.poll() is not None:
                    raise ToolError(f"{name} has exited{tail(path.read_text('utf-8'))}")

    def request(self, method: str, url: str, **options: Any) -> requests.Response:
        """Send one request from the namespace. Raises ToolError if there is no response."""
        sending = self.thread.submit(direct_request, method, url, timeout=ASK_S, **options)
        try:
            return sending.result()
        except requests.RequestException as error:
            raise ToolError(f"{method} {url}: {error}") from error

    def define(self, api_version: str, *kinds: str) -> None:
        """Define namespaced custom resources that accept any content."""
        group, version = api_version.split("/")
        schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
        served = {"name": version, "served": True, "storage": True}
        plurals = {kind: f"{kind.lower()}s" for kind in kinds}
        self.kubectl.apply(
            *(
                {
                    "apiVersion": "apiextensions.k8s.io/v1",
                    "kind": "CustomResourceDefinition",
                    "metadata": {"name": f"{plural}.{group}"},
                    "spec": {
                        "group": group,
                        "scope": "Namespaced",
                        "names": {"kind": kind, "plural": plural},
                        "versions": [{**served, "schema": {"openAPIV3Schema": schema}}],
                    },
                }
                for kind, plural in plurals.items()
            )
        )
        names = [f"crd/{plural}.{group}" for plural in plurals.values()]
        self.kubectl.text("wait", "--for=condition=Established", *names)


@contextmanager
def fabric_of(cluster: Cluster, directory: Path, logs: Path) -> Iterator[Fabric]:
    """Raises ToolError unless the cluster's type is `own`."""
    kubectl = cluster.kubectl("default")
    with thread_in(cluster, "fabric") as thread:
        api = kubectl.get("endpointslice", "kubernetes")
        server = f"https://{api['endpoints'][0]['addresses'][0]}:{api['ports'][0]['port']}"
        config = json.loads(kubectl.raw("config", "view", "--flatten", "--minify", "--output=json"))
        config["clusters"][0]["cluster"]["server"] = server
        for each in (directory, logs):
            each.mkdir(parents=True, exist_ok=True)
        fabric = Fabric(kubectl, thread, directory, logs)
        fabric.kubeconfig.write_text(json.dumps(config), encoding="utf-8")
        yield fabric
