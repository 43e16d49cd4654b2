"""Implements `Cluster` on Kubernetes, for the scenario job that runs in a pod.

`kill` deletes a pod. Signal 15 acts like `kubectl delete pod`, and signal 9 deletes it without a
grace period. Even then the kubelet sends SIGTERM and waits up to two seconds, in which a leader
hands over. So signal 9 first crashes a replica through its fault route, which frontends and cache
servers lack. The StatefulSet recreates every pod, so `start` does nothing. An external fault agent
(`fault_injection.py`) injects the faults for which the job has no permission.

A member's address is its pod's IP address, because the DNS name may resolve to a replacement pod.
With TLS, the address is the DNS name, because the certificate does not cover the IP address.
Clients always use the DNS names.
"""

import contextlib
import json
import re
import socket
import ssl
from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from signal import SIGKILL
from typing import Any, Final, Protocol

import requests
from urllib3.exceptions import HTTPError, ProtocolError
lazy from kubernetes import client, config
lazy from kubernetes.client.exceptions import ApiException

from emporium.admin.public_ports import PublicPorts
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.config.settings import ClientSettings
from emporium.lab.cluster import fault_injection
from emporium.lab.cluster.port import (
    CUT,
    KILL,
    LOSE_DISK,
    PAUSE,
    SLOW_DISK,
    DeadlinePassedError,
    FaultInjectionError,
    HttpCluster,
    Member,
    wait_until,
)

GRACE_S: Final = {9: 0, 15: None}
"""The grace period for deleting a pod, by signal. None selects the pod's configured period."""
GONE_S: Final = 60.0
POLL_S: Final = 0.2
"""The polling interval. Each poll costs CPU time in the API server and in every process of the
store."""
CONNECT_S: Final = 0.5
SECRETS: Final = "emporium/secrets"
"""The name of a pod annotation with three words: the generation (rotation counter) of the secret
with which the store's processes authenticate each other, whether the previous secret is still
accepted, and the generation of the operator token."""
NOT_ACTIVITY: Final = re.compile(r"time=|\[\d{4}-")
"""Matches the lines of the structured log and of gunicorn. The rest of a pod's output is the
activity log, which records the operations that the process has performed."""


SILENT_S: Final = 30.0
"""How long a request is retried while the API server does not respond."""

REFUSALS: Final = (400, 401, 403, 404, 409, 422)
"""The HTTP statuses of a rejected request. Other errors mean that the API server, or a kubelet
behind it, has failed."""


class RefusedError(OSError):
    """The API server rejected a request, for example because the pod is gone or was replaced."""


class PodApi(Protocol):
    """The Kubernetes API calls that `KubernetesCluster` needs. All raise RefusedError if the
    request is rejected, and OSError if it gets no response."""

    def pods(self) -> list[dict[str, Any]]:
        """The pods of this namespace, as JSON objects."""

    def delete(self, pod: str, uid: str, grace_s: int | None) -> None:
        """Delete a pod, unless it has been replaced by a pod with another `uid`. If `grace_s` is
        None, the pod's configured grace period applies."""

    def log(self, pod: str) -> str:
        """The log of a pod's container since its start."""

    def scale(self, statefulset: str, replicas: int) -> None:
        """Set the number of pods of a StatefulSet."""


class KubernetesCluster(HttpCluster):
    """Implements `port.Cluster` with pods. `store` is the prefix of the pod names."""

    def __init__(
        self,
        api: PodApi,
        settings: ClientSettings,
        store: str,
        queue: fault_injection.CommandQueue,
        agent_verbs: Collection[str] = (),
        token: Callable[[], str] | None = None,
    ) -> None:
        """`agent_verbs` is the subset of `fault_injection.VERBS` that the fault agent supports, and
        is empty without an agent. `token` reads the operator token, which a rotation changes."""
        self._api = api
        self._settings = settings
        self.ports = PublicPorts.of(settings)
        self._store = store
        self._queue = queue
        self._agent_verbs = frozenset(agent_verbs)
        self._token = token
        self._members: list[Member] = []
        self._uids: dict[str, str] = {}  # by pod

    def injectable(self) -> frozenset[str]:
        """Return the supported faults: pod deletion and scaling (through the API server),
        partitions and slow disks (through the store's fault routes), and those of the fault
        agent."""
        found = {KILL, CUT, SLOW_DISK, fault_injection.SCALE, fault_injection.FORCE_DELETE}
        found |= self._agent_verbs
        if {fault_injection.FREEZE, fault_injection.THAW} <= self._agent_verbs:
            found.add(PAUSE)
        if fault_injection.LOSE_DISK in self._agent_verbs:
            found.add(LOSE_DISK)
        return frozenset(found)

    def members(self) -> list[Member]:
        """Return a `Member` for each process that the store's settings list, running or not.
        Returns the previous list if the API server is unreachable."""
        with contextlib.suppress(OSError):
            pods = {pod["metadata"]["name"]: pod for pod in self._api.pods()}
            self._uids = {name: str(pod["metadata"]["uid"]) for name, pod in pods.items()}
            members = []
            for role, replica, endpoint, health in self._endpoints():
                pod = pods.get(f"{self._store}-{role}-{replica}")
                member = _member(role, replica, endpoint, health, pod)
                if self.ports.ca_file:  # a certificate has the pod's name, but not its IP address
                    member = replace(member, address=self.ports.url(endpoint).partition("//")[2])
                members.append(member)
            self._members = members
        return self._members

    def _endpoints(self) -> Iterator[tuple[str, int, str, int]]:
        """Role, id, public `name:port` and the health port of every process of the store."""
        found = self._settings
        for role, endpoints in (
            ("frontend", found.frontend),
            ("cache", found.cache),
            ("catalog", found.catalog),
            ("order", found.order),
        ):
            for replica, endpoint in enumerate(endpoints):
                yield role, replica, str(endpoint), endpoint.port + found.health_offset

    def frontends(self) -> list[str]:
        """The frontends' base URLs. They use DNS names, which outlive the pods' IP addresses."""
        return [self.ports.url(endpoint) for endpoint in self._settings.frontend]

    def cache_mode(self) -> str:
        """The cache mode that the store was installed with."""
        return str(self._settings.cache_mode)

    def dialect(self) -> str:
        """The dialect that the store was installed with."""
        return self._settings.dialect

    def operator_token(self) -> str:
        """Read the operator token from its Secret, whose mount may be up to a minute out of
        date."""
        return self._token() if self._token else self._settings.operator_token

    def secret_generations(self) -> tuple[int, int]:
        """Read the rotation counters of the processes' shared secret and of the operator token from
        the `SECRETS` annotation. If pods disagree during a rotation, the newest values win. Raises
        FaultInjectionError."""
        annotations = [
            pod["metadata"].get("annotations", {}).get(SECRETS, "").split()
            for pod in self._list()
            if pod["metadata"]["name"].startswith(f"{self._store}-")
        ]
        found = [(int(words[0]), int(words[2])) for words in annotations if len(words) == 3]  # noqa: PLR2004
        if not found:
            raise FaultInjectionError(f"no pod of {self._store} has the annotation {SECRETS}")
        return max(found)

    def has_volumes(self) -> bool:
        """Whether every replica keeps its data when its pod is deleted. Raises
        FaultInjectionError."""
        pattern = re.compile(re.escape(self._store) + r"-(catalog|order)-\d+")
        return not any(
            volume["name"] == "data" and "emptyDir" in volume
            for pod in self._list()
            if pattern.fullmatch(pod["metadata"]["name"])
            for volume in pod.get("spec", {}).get("volumes", [])
        )

    def reachable(self) -> bool:
        """Whether the API server answers."""
        try:
            self._api.pods()
        except OSError:
            return False
        return True

    def kill(self, name: str, signal: int = 9) -> None:
        """Delete the pod and wait until its process has ended. Signal 9 crashes a replica first."""
        if signal not in GRACE_S:
            raise FaultInjectionError(
                f"the signal for a pod deletion must be 9 or 15, not {signal}"
            )
        self._replace(name, GRACE_S[signal], crash=signal == SIGKILL)

    def _replace(self, name: str, grace_s: int | None, *, crash: bool) -> None:
        before = self.member(name)
        if not before.running:
            raise FaultInjectionError(f"{name} is not running")
        pod = f"{self._store}-{name}"
        uid = self._uids[pod]
        if crash and before.role in GROUPS:
            self._crash(name)
        self._delete(pod, uid, grace_s)
        self._wait_gone(before)

    def _crash(self, name: str) -> None:
        """Make a replica exit at once, which closes the connection without a response. After any
        other outcome it may still run, so that raises FaultInjectionError."""
        try:
            self._fault(name, "POST", {"crash": True})
        except FaultInjectionError as error:
            match error.__cause__:
                # A failure to connect is a MaxRetryError instead.
                case requests.ConnectionError(args=[ProtocolError(args=[_, ConnectionError()])]):
                    return
            raise

    def _delete(self, pod: str, uid: str, grace_s: int | None) -> None:
        """Delete a pod. A rejected retry counts as success, because an earlier attempt may have
        deleted the pod although its response was lost."""
        tries = 0

        def delete() -> None:
            nonlocal tries
            tries += 1
            try:
                self._api.delete(pod, uid, grace_s)
            except RefusedError:
                if tries == 1:
                    raise

        self._retry(delete, f"cannot delete {pod}")

    def _retry[T](self, request: Callable[[], T], failure: str) -> T:
        """Send a request to the API server, and retry while it does not respond. Raises
        FaultInjectionError with a message that begins with `failure`."""
        found: list[T] = []
        silence: list[OSError] = []

        def answered() -> bool:
            try:
                found.append(request())
            except RefusedError:
                raise
            except OSError as error:
                silence[:] = [error]
            return bool(found)

        try:
            wait_until(answered, SILENT_S, "the API server responds", POLL_S)
        except (RefusedError, DeadlinePassedError) as error:
            reasons = [str(each) for each in (error, *silence)]
            raise FaultInjectionError(f"{failure}: {'; '.join(reasons)}") from error
        return found[0]

    def _wait_gone(self, before: Member) -> None:
        """Wait until a process has exited. A force-deleted pod disappears from the pod list while
        its process may still be running."""

        def gone() -> bool:
            now = self.member(before.name)
            if now.process == before.process:
                return False
            # If the new pod got the same IP address, a listener there is not the old process.
            reused = now.running and now.health == before.health
            return reused or not _listens(before.health)

        try:
            wait_until(gone, GONE_S, f"{before.name} has terminated")
        except DeadlinePassedError as error:
            raise FaultInjectionError(str(error)) from error

    def start(self, name: str) -> bool:
        """Do nothing: the StatefulSet starts the pod. Raises FaultInjectionError for an unknown
        name."""
        self.member(name)
        return False

    def pause(self, name: str) -> None:
        """Have the fault agent freeze all processes of the pod."""
        self._ask(fault_injection.FREEZE, pod=name)

    def resume(self, name: str) -> None:
        """Have the fault agent resume the pod's processes."""
        self._ask(fault_injection.THAW, pod=name)

    def lose_disk(self, name: str) -> None:
        """Have the fault agent delete the volume claim and the pod."""
        before = self.member(name)
        self._ask(fault_injection.LOSE_DISK, pod=name)
        self._wait_gone(before)

    def inject(self, verb: str, **parameters: str) -> dict[str, Any]:
        """Scale a role (`role`, `replicas`) or force-delete a `pod` through the API server; leave
        all other faults to the fault agent."""
        if verb == fault_injection.FORCE_DELETE:
            self._replace(parameters["pod"], 0, crash=False)
            return {"ok": True, **parameters}
        if verb != fault_injection.SCALE:
            return self._ask(verb, **parameters)
        statefulset, replicas = f"{self._store}-{parameters['role']}", int(parameters["replicas"])
        self._retry(
            lambda: self._api.scale(statefulset, replicas), f"cannot scale {parameters['role']}"
        )
        return {"ok": True, **parameters}

    def pods(self, role: str) -> dict[str, bool]:
        """Map each pod of a role, even if it is not in the settings, to whether any of its
        containers has ever started. Raises FaultInjectionError."""
        pattern = re.compile(re.escape(f"{self._store}-{role}-") + r"\d+")
        found = {str(pod["metadata"]["name"]): _has_started(pod) for pod in self._list()}
        return {name: found[name] for name in sorted(found) if pattern.fullmatch(name)}

    def _list(self) -> list[dict[str, Any]]:
        return self._retry(self._api.pods, "cannot list pods")

    def _ask(self, verb: str, **parameters: str) -> dict[str, Any]:
        if verb not in self._agent_verbs:
            raise FaultInjectionError(f"this cluster does not support the fault {verb}")
        return self._queue.ask(verb, parameters)

    def logs(self, name: str) -> list[str]:
        """Return the activity log of member `name`, which is empty if the member is not running.
        Raises FaultInjectionError if the API server is unreachable."""
        return [line for line in self._output(name) if not NOT_ACTIVITY.match(line)]

    def events(self, name: str) -> list[str]:
        """Like `logs`, for the structured log."""
        return [line for line in self._output(name) if NOT_ACTIVITY.match(line)]

    def _output(self, name: str) -> list[str]:
        def log() -> str:
            try:
                return self._api.log(f"{self._store}-{name}")
            except RefusedError:
                return ""

        return self._retry(log, f"cannot read the log of {name}").splitlines()

    def wait_until(self, condition: Callable[[], object], deadline_s: float, what: str) -> None:
        """Poll a condition until it is true, less often than for a local store (see `POLL_S`).
        Raises DeadlinePassedError."""
        wait_until(condition, deadline_s, what, POLL_S)


def _member(
    role: str, replica: int, endpoint: str, health_port: int, pod: dict[str, Any] | None
) -> Member:
    """Build a `Member` from a pod's status. Prefixes of the pod's UID and of its container's ID
    identify the process."""
    name, port = f"{role}-{replica}", endpoint.rpartition(":")[2]
    status = pod.get("status", {}) if pod else {}
    states = status.get("containerStatuses") or [{}]
    address = str(status.get("podIP") or "")
    if pod is None or not address or "running" not in states[0].get("state", {}):
        return Member(name, role, replica, endpoint, endpoint, pid=0)
    container = str(states[0].get("containerID", "")).rpartition("/")[2]
    host = f"[{address}]" if ":" in address else address
    process = f"{pod['metadata']['uid'][:8]}/{container[:8]}"
    return Member(name, role, replica, f"{host}:{port}", f"{host}:{health_port}", 0, process)


def _has_started(pod: dict[str, Any]) -> bool:
    """Whether a container of the pod runs or has ended."""
    for status in pod.get("status", {}).get("containerStatuses", []):
        states = {**status.get("state", {}), **status.get("lastState", {})}
        if status.get("restartCount", 0) or states.keys() & {"running", "terminated"}:
            return True
    return False


def _listens(address: str) -> bool:
    """Whether a process accepts connections at the address."""
    host, _, port = address.rpartition(":")
    try:
        with socket.create_connection((host.strip("[]"), int(port)), CONNECT_S):
            return True
    except OSError:
        return False


class InPodApi:
    """Implements `PodApi` with the Kubernetes client and the pod's ServiceAccount."""

    TIMEOUT_S: Final = 5.0

    def __init__(self, namespace: str) -> None:
        """Create API clients with the pod's credentials. Raises OSError outside of a pod."""
        try:
            config.load_incluster_config()
        except config.ConfigException as error:
            raise OSError(f"not running in a pod with a ServiceAccount: {error}") from error
        configuration = client.Configuration.get_default_copy()
        configuration.retries = False  # the callers retry, with a deadline
        configuration.proxy = None  # ignore any proxy in the environment variables
        connection = client.ApiClient(configuration)
        # This context verifies the certificate chain and the host name. The default context is
        # avoided because, from Python 3.13, it requires X.509 extensions that older clusters' CAs
        # lack.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        connection.rest_client.pool_manager.connection_pool_kw["ssl_context"] = context
        self._core = client.CoreV1Api(connection)
        self._apps = client.AppsV1Api(connection)
        self._namespace = namespace

    def pods(self) -> list[dict[str, Any]]:
        """List the namespace's pods as plain JSON. Building the Kubernetes client's model objects
        would cost ten times as much."""
        with _as_os_error():
            answer = self._core.list_namespaced_pod(
                self._namespace, _preload_content=False, _request_timeout=self.TIMEOUT_S
            )
            found: list[dict[str, Any]] = json.loads(answer.data)["items"]
            return found

    def delete(self, pod: str, uid: str, grace_s: int | None) -> None:
        """Delete a pod with its uid as a precondition."""
        body: dict[str, Any] = {"preconditions": {"uid": uid}}
        if grace_s is not None:
            body["gracePeriodSeconds"] = grace_s
        with _as_os_error():
            self._core.delete_namespaced_pod(
                pod,
                self._namespace,
                body=body,
                _preload_content=False,
                _request_timeout=self.TIMEOUT_S,
            )

    def log(self, pod: str) -> str:
        """Return the output of a pod's container since its start."""
        with _as_os_error():
            answer = self._core.read_namespaced_pod_log(
                pod, self._namespace, _preload_content=False, _request_timeout=self.TIMEOUT_S
            )
            return bytes(answer.data).decode("utf-8", "replace")

    def scale(self, statefulset: str, replicas: int) -> None:
        """Set a StatefulSet's number of pods through its `scale` subresource, which is the only
        part that the job has permission to change."""
        with _as_os_error():
            self._apps.patch_namespaced_stateful_set_scale(
                statefulset,
                self._namespace,
                {"spec": {"replicas": replicas}},
                _request_timeout=self.TIMEOUT_S,
            )


@contextlib.contextmanager
def _as_os_error() -> Iterator[None]:
    """Convert the API server's rejections into RefusedError, and other failures into OSError."""
    try:
        yield
    except ApiException as error:
        text = f"the API server returned {error.status} {error.reason}"
        raise (RefusedError if error.status in REFUSALS else OSError)(text) from error
    except HTTPError as error:
        raise OSError(f"the API server is unreachable: {error}") from error
    except (ValueError, KeyError) as error:
        raise OSError(f"the API server's response is truncated or invalid: {error!r}") from error
