"""Argo CD's repository server and application controller, and the manual's Application."""

import json
import os
import re
import secrets
import shutil
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import Any, Final

import yaml  # type: ignore[import-untyped]

from emporium_e2e._controllers.process import Fabric
from emporium_e2e.client import ASK_S, Kubectl, wait_until
from emporium_e2e.cluster import ROOT, pinned_helm
from emporium_e2e.steps import report
from emporium_e2e.workload import CHART, START_S, Shop
from emporium_tools.errors import ToolError
from emporium_tools.install import provide
from emporium_tools.programs import Words, run

API: Final = "argoproj.io/v1alpha1"
MANUAL: Final = ROOT / "docs" / "operating" / "gitops.md"
SYNC_S: Final = 900.0


class Application:
    """The manual's Application, with a local Git repository. Only Argo CD starts its syncs."""

    def __init__(self, kubectl: Kubectl, shop: Shop, repository: Path) -> None:
        """The first commit creates the Application in the namespace of `kubectl`."""
        self._kubectl, self._repository = kubectl, repository
        blocks = re.findall(r"(?s)```yaml\n(.*?)```", MANUAL.read_text("utf-8"))
        (self._manifest,) = (yaml.safe_load(each) for each in blocks if API in each)
        self._manifest["metadata"]["namespace"] = kubectl.namespace
        self._manifest["spec"]["destination"]["namespace"] = shop.namespace
        source = self._manifest["spec"]["source"]
        source["repoURL"] = repository.as_uri()
        self._name = f"application/{self._manifest['metadata']['name']}"
        self._values_file = repository / source["helm"]["valueFiles"][0].removeprefix("/")
        self._values: dict[str, Any] = {}
        shutil.copytree(CHART, repository / CHART.relative_to(ROOT))
        self._git("init", f"--initial-branch={source['targetRevision']}")

    def commit(self, **values: object) -> str:
        """Replace these top-level values. Returns the commit."""
        self._values |= values
        self._values_file.write_text(json.dumps(self._values), encoding="utf-8")
        self._git("add", "--all")
        self._git("commit", "--message=Change the values")
        self._kubectl.apply(self._manifest)
        # Like a Git webhook, this only saves the wait for Argo CD's next poll.
        refresh = "argocd.argoproj.io/refresh=normal"
        self._kubectl.text("annotate", "--overwrite", self._name, refresh)
        return self._git("rev-parse", "HEAD")

    def deploy(self, **values: object) -> None:
        """Commit, and wait until the sync has succeeded and the Application is Synced and Healthy.
        Raises ToolError."""
        revision = self.commit(**values)
        if self._wait_for(revision, "Succeeded", "Failed", "Error") != "Succeeded":
            raise ToolError("the sync has failed", self._describe())

        def settled() -> bool:
            status = self._status()
            found = status["sync"]["revision"], status["sync"]["status"], status["health"]["status"]
            return found == (revision, "Synced", "Healthy")

        wait_until("the Application is Synced and Healthy", START_S, settled, self._describe)

    def expect_failure(self, **values: object) -> None:
        """Commit, and wait until the sync has failed and awaits a retry. Raises ToolError."""
        if self._wait_for(self.commit(**values), "Running", "Succeeded") != "Running":
            raise ToolError("the sync has succeeded, but should have failed")

    def _wait_for(self, revision: str, *phases: str) -> str:
        """Wait until an attempt has ended in one of the phases; `Running` precedes a retry."""
        state: dict[str, Any] = {}

        def ended() -> bool:
            nonlocal state
            previous, state = state, self._status().get("operationState", {})
            if state.get("syncResult", {}).get("revision") != revision:
                return False
            if state.get("message") != previous.get("message"):
                report(f"   argo| {state.get('message')}")
            return "finishedAt" in state and state["phase"] in phases

        wait_until("Argo CD has synced the commit", SYNC_S, ended, self._describe)
        return str(state["phase"])

    def _status(self) -> dict[str, Any]:
        return dict(self._kubectl.get(self._name).get("status", {}))

    def _describe(self) -> str:
        status = self._status()
        return json.dumps({key: status.get(key) for key in ("sync", "health", "conditions")})

    def _git(self, *words: str) -> str:
        command = ("git", "-c", "user.name=e2e", "-c", "user.email=e2e@example.org", *words)
        # Without HOME, the user's hooks and signing settings do not apply.
        env = {"PATH": os.environ["PATH"]}
        return run(command, ASK_S, cwd=self._repository, env=env).decode().strip()


@contextmanager
def argo_cd(fabric: Fabric, shop: Shop) -> Iterator[Application]:
    """Run Argo CD in a namespace of its own. These two components never check for updates."""
    fabric.define(API, "Application", "AppProject")
    with Shop(shop.cluster, f"{shop.namespace}-system").temporary_namespace() as system:
        _configure(system.kubectl)
        try:
            with _servers(fabric, system.namespace, pinned_helm("3")):
                yield Application(system.kubectl, shop, fabric.directory / "repository")
        finally:
            _release_hooks(shop.kubectl)


def _configure(kubectl: Kubectl) -> None:
    def named(api: str, kind: str, name: str, **fields: object) -> dict[str, object]:
        metadata = {"name": name, "labels": {"app.kubernetes.io/part-of": "argocd"}}
        return {"apiVersion": api, "kind": kind, "metadata": metadata, **fields}

    anything = {
        "sourceRepos": ["*"],
        "destinations": [{"server": "*", "namespace": "*"}],
        "clusterResourceWhitelist": [{"group": "", "kind": "Namespace"}],
    }
    key = {"server.secretkey": secrets.token_hex()}
    kubectl.apply(
        named("v1", "ConfigMap", "argocd-cm"),
        named("v1", "Secret", "argocd-secret", stringData=key),
        named(API, "AppProject", "default", spec=anything),
    )


@contextmanager
def _servers(fabric: Fabric, namespace: str, helm: Path) -> Iterator[None]:
    redis_port, port, health_port = (fabric.free_port() for _ in range(3))
    redis = (provide("redis-server"), "--bind", "127.0.0.1", "--port", str(redis_port))
    env = {
        "PATH": f"{helm.parent}{os.pathsep}{os.environ['PATH']}",
        "TMPDIR": str(fabric.directory),
        "ARGOCD_ASK_PASS_SOCK": "askpass.sock",
        "ARGOCD_FAKE_IN_CLUSTER": "true",
        "ARGOCD_GPG_ENABLED": "false",
    }

    def server(name: str, *options: str) -> AbstractContextManager[None]:
        command: Words = (provide("argocd"), f"--redis=127.0.0.1:{redis_port}", *options)
        return fabric.running(name, command, env | {"ARGOCD_BINARY_NAME": name})

    listen = ("--address=127.0.0.1", f"--port={port}", f"--metrics-port={health_port}")
    with fabric.running("redis", redis), server("argocd-repo-server", *listen):
        url = f"http://127.0.0.1:{health_port}/healthz"
        wait_until("the repository server responds", START_S, lambda: fabric.request("GET", url).ok)
        options = (f"--namespace={namespace}", f"--repo-server=127.0.0.1:{port}")
        with server("argocd-application-controller", *options, "--metrics-port=0"):
            yield


def _release_hooks(kubectl: Kubectl) -> None:
    """The finalizers of an interrupted sync would block the deletion of the namespace."""
    for each in kubectl.items("configmaps,jobs,serviceaccounts,roles,rolebindings,networkpolicies"):
        if each["metadata"].get("finalizers"):
            patch = '--patch={"metadata": {"finalizers": null}}'
            kubectl.text("patch", each["kind"], each["metadata"]["name"], "--type=merge", patch)
