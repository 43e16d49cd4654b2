"""The store under test and its scenario job: installs and starts them, serves the job, fetches its
report.

A run has a namespace of its own, where Pod Security `restricted` is enforced. The job's pod runs on
a node without catalog-0 and order-0: they are the primaries, so their nodes are cut, crashed and
drained. The log of the job is followed line by line, also after a lost connection.
"""

import base64
import contextlib
import io
import json
import os
import shutil
import subprocess
import sys
import tarfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, NamedTuple, Self

from emporium.lab.checkers.orders import in_full
from emporium.lab.cluster import fault_injection
from emporium.lab.report import results as job_report
from emporium.lab.scenarios.items import scenario_items
from emporium.lab.workload.store import Store
from emporium_e2e.client import Helm, Kubectl, wait_until
from emporium_e2e.cluster import OUTPUT, ROOT, Cluster
from emporium_e2e.fault_agent import FaultAgent
from emporium_e2e.steps import report
from emporium_tools.errors import DeadlineError, ToolError
from emporium_tools.programs import end_group, run

RELEASE: Final = "shop"
STORE: Final = f"{RELEASE}-emporium"
"""The prefix of all names of the release, whose name differs from the chart's."""
CHART: Final = ROOT / "charts" / "emporium"
OURS: Final = "emporium.e2e/namespace"
RESTRICTED: Final = "pod-security.kubernetes.io/enforce"
SELECTOR: Final = f"app.kubernetes.io/instance={RELEASE}"
JOB_SELECTOR: Final = f"{SELECTOR},app.kubernetes.io/component=client,job-name"
"""`job-name` excludes the pod that `helm test` leaves behind."""
STORE_SELECTOR: Final = f"{SELECTOR},app.kubernetes.io/component!=client"
HOSTNAME: Final = "kubernetes.io/hostname"
LEADING: Final = ("catalog-0", "order-0")
PODS: Final = {"frontend": 2, "cache": 1, "catalog": 3, "order": 3}
"""The number of pods of each role, by the chart's defaults."""
QUEUE: Final = ("python3", "-m", "emporium.lab.cluster.fault_injection")
FRONTEND_PORT: Final = 8000

INSTALL_S, SMOKE_S, START_S, GONE_S = 300.0, 240.0, 180.0, 300.0
NEXT_S, EXEC_S, PACK_S, END_S, READY_S = 20.0, 60.0, 120.0, 60.0, 120.0
SILENT_S: Final = 120.0
"""The time in which the job's pod may be out of reach."""
POLL_S: Final = 1.0
TAR_END: Final = bytes(2 * tarfile.BLOCKSIZE)


@dataclass(frozen=True, slots=True)
class JobSettings:
    """The arguments of the scenario job."""

    names: tuple[str, ...]
    repeats: int
    rounds: int
    purchases: int
    longest_gap_s: float
    deadline_s: float
    next_tag: str = ""
    extra_args: tuple[str, ...] = ()


class JobNode(NamedTuple):
    """The node of the job. Its name and its label may differ."""

    name: str
    hostname: str  # the label that a pod's nodeSelector uses


@dataclass(slots=True)
class JobOutcome:
    """The end of the job: its exit code (None where it had none), the folders of its reports, and
    the reason of an early end."""

    exit_code: int | None = None
    trouble: str = ""
    folders: list[Path] = field(default_factory=list)
    lines: list[str] = field(default_factory=list)


def print_job_line(line: str) -> None:
    """Print one line of a job's log at once."""
    print(f"job| {line}", flush=True)


class Shop:
    """One release in a namespace of its own."""

    def __init__(self, cluster: Cluster, namespace: str, folder: str = "") -> None:
        """Prepare the release; nothing is installed yet. `folder` is that of its files, below the
        run's."""
        self.cluster = cluster
        self.namespace = namespace
        self.output = OUTPUT / folder
        self.kubectl: Kubectl = cluster.kubectl(namespace)
        self.helm = Helm(cluster.helm, self.kubectl, RELEASE, CHART)

    # --- namespace and release ---

    def make_namespace(self) -> None:
        """Make a fresh namespace with `restricted` enforced. Raises ToolError when an existing one
        isn't from these tests."""
        existing = self.kubectl.find("namespace", self.namespace)
        if existing is not None:
            if OURS not in existing["metadata"].get("labels", {}):
                raise ToolError(
                    f"namespace {self.namespace} exists and was not created by these tests",
                    "set E2E_NAMESPACE to another name",
                )
            report(f"removing namespace {self.namespace} left by an earlier run")
            self.remove_namespace()
        shutil.rmtree(self.output / "logs", ignore_errors=True)
        labels = {OURS: "", RESTRICTED: "restricted", f"{RESTRICTED}-version": "latest"}
        self.kubectl.apply(
            {
                "apiVersion": "v1",
                "kind": "Namespace",
                "metadata": {"name": self.namespace, "labels": labels},
            }
        )

    def remove_namespace(self, *, wait: bool = True) -> None:
        """Delete the namespace with everything in it, also the claims."""
        self.kubectl.text(
            *("delete", "namespace", self.namespace, "--ignore-not-found"),
            f"--timeout={GONE_S:g}s" if wait else "--wait=false",
            deadline_s=GONE_S + 30,
        )

    @contextlib.contextmanager
    def temporary_namespace(self) -> Iterator[Self]:
        """Create the namespace, and delete it after the block unless E2E_KEEP is set."""
        self.make_namespace()
        try:
            yield self
        finally:
            if not self.cluster.settings.keep:
                self.remove_namespace(wait=not self.cluster.temporary)

    def install(self, *words: str, items: str = "") -> None:
        """Install the chart with these options and items (default: the scenarios'), and wait until
        all pods are ready."""
        with self.evidence_of_failure():
            self.helm.install(*self.chart_options(items), *words, wait_s=INSTALL_S)

    def chart_options(self, items: str = "") -> list[str]:
        """Helm's options for the cluster's images, the user's values files and the items."""
        self.output.mkdir(parents=True, exist_ok=True)
        file = self.output / "items.txt"
        file.write_text(items or scenario_items(), encoding="utf-8")
        values = self._values_file("values", self.cluster.values())
        files = (values, *self.cluster.settings.values)
        return [*(f"--values={path}" for path in files), f"--set-file=items={file}"]

    def bug_options(self, bug: Path) -> list[str]:
        """Upload a `sitecustomize.py`. Returns Helm's options with which every pod imports it."""
        self.kubectl.text("create", "configmap", "bug", f"--from-file={bug}")
        volume = {"name": "bug", "configMap": {"name": "bug"}}
        path = f"/opt/emporium/services/{bug.name}"
        mount = {"name": "bug", "mountPath": path, "subPath": bug.name}
        return [
            f"--set-json=extraVolumes={json.dumps([volume])}",
            f"--set-json=extraVolumeMounts={json.dumps([mount])}",
        ]

    def release_values(self) -> Path:
        """A file with the release's current values."""
        return self._values_file("current-values", self.helm.values(self.helm.revision()))

    def smoke(self) -> str:
        """Run `helm test --logs`. Returns its output."""
        with self.evidence_of_failure():
            return self.helm.test(SMOKE_S)

    def emporium(self, *words: str) -> str:
        """Run the command line with the kubeconfig of a local cluster. Raises ToolError."""
        env = dict(self.kubectl.env, KUBECACHEDIR=str(self.kubectl.cache))
        env["PATH"] = f"{self.kubectl.program.parent}{os.pathsep}{env['PATH']}"
        command = (sys.executable, "-m", "emporium", *words)
        return run(command, INSTALL_S, cwd=ROOT / "services", env=env).decode()

    def operate(self, *words: str) -> str:
        """Run a command on this store. Raises ToolError."""
        context = [f"--context={self.kubectl.context}"] if self.kubectl.context else []
        return self.emporium(*words, f"--namespace={self.namespace}", *context)

    def pod_uids(self, selector: str = STORE_SELECTOR) -> set[str]:
        """The pods' UIDs, which tell a pod from its replacement of the same name."""
        pods = self.kubectl.items("pods", f"--selector={selector}")
        return {pod["metadata"]["uid"] for pod in pods}

    def ready_pods(self) -> set[str]:
        """The names of the store's ready pods."""
        return {
            pod["metadata"]["name"]
            for pod in self.kubectl.items("pods", f"--selector={STORE_SELECTOR}")
            for condition in pod["status"].get("conditions", [])
            if condition["type"] == "Ready" and condition["status"] == "True"
        }

    def wait_ready(self, *missing: str, more: Mapping[str, int] | None = None) -> None:
        """Wait until the ready pods are all of the store except the `missing` ones; `more` gives
        roles another number of pods than at the installation. Raises DeadlineError. A pod that helm
        has seen ready may be too busy for a moment."""
        counts = PODS | dict(more or {})
        expected = {f"{STORE}-{role}-{n}" for role, count in counts.items() for n in range(count)}
        expected -= set(missing)

        def difference() -> str:
            return "pods in an unexpected state: " + ", ".join(sorted(self.ready_pods() ^ expected))

        what = f"all pods are ready (exceptions: {', '.join(missing) or 'none'})"
        wait_until(what, READY_S, lambda: self.ready_pods() == expected, difference)

    def orders(self) -> list[tuple[object, ...]]:
        """Every order of the store, with the fields that the comparison of orders ignores."""
        with self.open_store() as store:
            return [in_full(each) for each in store.orders()]

    def token(self, rank: str) -> str:
        """The operator, manage, sell or read token that the Secret publishes."""
        secret = self.kubectl.get("secret", f"{STORE}-secrets")
        return base64.b64decode(secret["data"][f"{rank}-token"]).decode()

    @contextlib.contextmanager
    def open_store(self, rank: str = "operator") -> Iterator[Store]:
        """The store as the holder of this token reaches it from outside, through a port-forward."""
        with self.kubectl.forward(f"service/{STORE}-frontend", FRONTEND_PORT) as url:
            store = Store([url], token=self.token(rank))
            try:
                yield store
            finally:
                store.close()

    # --- the job ---

    def run_job(self, job: JobSettings, show: Callable[[str], None] = print_job_line) -> JobOutcome:
        """Start the scenario job, be its fault agent until it ends, and fetch its report. `show`
        gets each line of its log."""
        node = self.job_node()
        report(f"the scenario job runs on {node.name}")
        agent = FaultAgent(self.cluster, self.kubectl, self.helm, STORE, node.name)
        verbs = agent.available_verbs()
        report(f"supported faults: {', '.join(verbs)}")
        values = self._values_file("job-values", job_values(job, verbs, node.hostname))
        with agent, self.evidence_of_failure():
            self.helm.upgrade(f"--values={values}", wait_s=INSTALL_S)
            agent.job_started()
            return self._serve(self._job_pod(), agent, job.deadline_s, show)

    def job_node(self) -> JobNode:
        """A ready node without a primary. Raises ToolError when there is none."""
        taken = {
            self.kubectl.get("pod", f"{STORE}-{name}")["spec"].get("nodeName") for name in LEADING
        }
        free = [
            node["metadata"]
            for node in self.kubectl.items("nodes")
            if _takes_pods(node) and node["metadata"]["name"] not in taken
        ]
        if not free:
            raise ToolError(
                "the scenario job requires a node that hosts neither catalog-0 nor order-0",
                "use a cluster with at least 3 nodes",
            )
        return JobNode(free[0]["name"], free[0]["labels"][HOSTNAME])

    def _job_pod(self) -> str:
        """The name of the job's pod, once it runs."""
        found: list[dict[str, Any]] = []

        def runs() -> bool:
            found[:] = self.kubectl.items("pods", f"--selector={JOB_SELECTOR}")
            return bool(found) and found[0]["status"]["phase"] != "Pending"

        def state() -> str:
            return (
                "; ".join(json.dumps(pod["status"])[:500] for pod in found) or "the job has no pod"
            )

        wait_until("the scenario job's pod is running", START_S, runs, state)
        return str(found[0]["metadata"]["name"])

    def _serve(
        self,
        pod: str,
        agent: FaultAgent,
        deadline_s: float,
        show: Callable[[str], None] = print_job_line,
    ) -> JobOutcome:
        """Answer the job's requests until its pod has ended. Returns what is known of its end."""
        outcome = JobOutcome()
        with Follower(self.kubectl, pod, show) as follower:
            try:
                self._serve_until_its_end(pod, agent, deadline_s, outcome)
                what = "the job's log and exit status are available"
                wait_until(what, END_S, lambda: self._read_end(pod, follower, outcome))
            except ToolError as error:
                outcome.trouble = str(error)
                with contextlib.suppress(ToolError):
                    outcome.folders = outcome.folders or self._collect(pod)
            outcome.lines = follower.lines
        if not outcome.trouble and not outcome.folders:
            code = outcome.exit_code
            outcome.trouble = f"the job exited with status {code} without writing a report"
        return outcome

    def _serve_until_its_end(
        self, pod: str, agent: FaultAgent, deadline_s: float, outcome: JobOutcome
    ) -> None:
        """Answer requests until the pod has ended. Raises ToolError at the deadline, and when the
        pod stays out of reach."""
        reached = began = time.monotonic()
        while time.monotonic() < began + deadline_s:
            try:
                phase = self.kubectl.get("pod", pod)["status"]["phase"]
                if phase in {"Succeeded", "Failed"}:
                    return
                self._serve_one(pod, agent, outcome)
                reached = time.monotonic()
            except ToolError as error:  # a fault may have cut the connection to the pod
                if time.monotonic() - reached > SILENT_S:
                    raise ToolError(f"the job's pod is unreachable: {error}") from error
                time.sleep(POLL_S)
        raise DeadlineError(f"the scenario job did not finish within {deadline_s:g} s")

    def _serve_one(self, pod: str, agent: FaultAgent, outcome: JobOutcome) -> None:
        """Wait for one request, do it and answer it. Raises ToolError when the pod is out of reach;
        then the request remains."""
        text = self.kubectl.execute(pod, *QUEUE, "next", f"--wait={NEXT_S:g}", deadline_s=EXEC_S)
        try:
            request = json.loads(text)
        except ValueError as error:  # kubectl doesn't report a lost connection
            raise ToolError(f"the job's request is truncated: {error}") from error
        if not request:
            return
        verb, parameters = request["verb"], request["parameters"]
        if verb == fault_injection.COLLECT:
            outcome.folders = self._collect(pod)
            answer: dict[str, Any] = {"ok": True}
        else:
            began = time.monotonic()
            answer = agent.execute(verb, parameters)
            words = " ".join([verb, *map(str, parameters.values())])
            report(f"   {words}: {_describe(answer)}, {time.monotonic() - began:.1f} s")
        self._answer(pod, request["id"], answer)

    def _answer(self, pod: str, number: int, answer: dict[str, Any]) -> None:
        """Send an answer until it arrives: the job must not repeat the fault."""
        words = (*QUEUE, "answer", str(number), json.dumps(answer))
        wait_until(
            f"response {number} is delivered",
            SILENT_S,
            lambda: self.kubectl.execute(pod, *words, deadline_s=EXEC_S) is not None,
        )

    def _collect(self, pod: str) -> list[Path]:
        """Fetch the report's folder. Returns the folders with a report, one for each round."""
        packed = self.kubectl.execute(pod, *QUEUE, "pack", deadline_s=PACK_S)
        if not packed.endswith(TAR_END):  # kubectl doesn't report a lost connection
            raise ToolError(f"the job's report is truncated after {len(packed)} bytes")
        folder = self.output / "report"
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        with tarfile.open(fileobj=io.BytesIO(packed)) as archive:
            archive.extractall(folder, filter="data")
        return sorted(path.parent for path in folder.rglob("scenarios.json"))

    def _read_end(self, pod: str, follower: Follower, outcome: JobOutcome) -> bool:
        """Read the log and the exit code of an ended pod. Raises ToolError."""
        follower.finish()
        outcome.exit_code = self._exit_code(pod)
        return True

    def _exit_code(self, pod: str) -> int | None:
        states = self.kubectl.get("pod", pod)["status"].get("containerStatuses") or [{}]
        code = states[0].get("state", {}).get("terminated", {}).get("exitCode")
        return None if code is None else int(code)

    def _values_file(self, name: str, values: dict[str, Any]) -> Path:
        path = self.output / f"{name}.json"
        path.write_text(json.dumps(values, indent=1) + "\n", encoding="utf-8")
        return path

    @contextlib.contextmanager
    def evidence_of_failure(self) -> Iterator[None]:
        """Keep the state of the namespace after an error: helm only reports that something isn't
        ready."""
        try:
            yield
        except AssertionError, ToolError:
            self.keep_evidence()
            raise

    def keep_evidence(self) -> None:
        """Write the state of the namespace into files, and print its pods."""
        folder = self.output / "evidence"
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        for name, words in (
            ("pods.txt", ("get", "pods,pvc,jobs,pdb", "--output=wide")),
            ("events.txt", ("get", "events", "--sort-by=.lastTimestamp")),
            ("describe.txt", ("describe", "pods")),
            ("logs.txt", ("logs", f"--selector={SELECTOR}", "--tail=300", "--prefix")),
        ):
            try:
                (folder / name).write_bytes(self.kubectl.raw(*words))
            except ToolError as error:
                (folder / name).write_text(f"{error}\n", encoding="utf-8")
        report(f"saved namespace diagnostics in {folder.relative_to(ROOT)}:")
        print((folder / "pods.txt").read_text("utf-8"), end="", flush=True)


def job_values(job: JobSettings, verbs: Sequence[str], hostname: str) -> dict[str, Any]:
    """The chart's values that start the job."""
    arguments = [
        *job.names,
        f"--fault-agent={','.join(verbs)}",
        f"--repeats={job.repeats}",
        f"--rounds={job.rounds}",
        f"--purchases={job.purchases}",
        f"--longest-gap={job.longest_gap_s:g}",
        f"--output={fault_injection.REPORT}",
    ]
    if job.next_tag:
        arguments.append(f"--next-tag={job.next_tag}")
    # The checks keep every order and one scenario's history in memory.
    memory = {"limits": {"memory": "1Gi"}} if job.repeats * job.rounds > 1 else {}
    return {
        "client": {
            "resources": memory,
            "job": {
                "enabled": True,
                "run": "scenarios",
                "args": [*arguments, *job.extra_args],
                "deadlineSeconds": int(job.deadline_s),
                "nodeSelector": {HOSTNAME: hostname},
            },
        }
    }


def _takes_pods(node: dict[str, Any]) -> bool:
    """Whether a node is ready, not cordoned, and has no taint."""
    ready = any(
        one["type"] == "Ready" and one["status"] == "True"
        for one in node.get("status", {}).get("conditions", [])
    )
    spec = node.get("spec", {})
    return ready and not spec.get("unschedulable") and not spec.get("taints")


def _describe(answer: dict[str, Any]) -> str:
    if not answer["ok"]:
        return f"failed: {answer['reason']}"
    fields = [f"{name} {value}" for name, value in answer.items() if name != "ok" and value != ""]
    return f"done ({', '.join(fields)})" if fields else "done"


class Follower:
    """Prints the job's log as it grows, without the report, which is fetched as files. After a lost
    connection it continues with the next line."""

    def __init__(
        self, kubectl: Kubectl, pod: str, show: Callable[[str], None] = print_job_line
    ) -> None:
        """Prepare to follow the log of `pod`."""
        self._kubectl = kubectl
        self._pod = pod
        self._show = show
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._follow, name="follower", daemon=True)
        self._child: subprocess.Popen[bytes] | None = None
        self._in_report = False
        self.lines: list[str] = []

    def __enter__(self) -> Self:
        """Start to follow."""
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        """Stop, also in the middle of the log."""
        self._stopped.set()
        child = self._child
        if child is not None and child.poll() is None:
            end_group(child)
        self._thread.join(END_S)

    def finish(self) -> None:
        """Read the rest of an ended pod's log."""
        self._stopped.set()
        self._thread.join(END_S)
        text = self._kubectl.raw("logs", self._pod, deadline_s=END_S)
        self._take(text.splitlines())

    def _follow(self) -> None:
        while not self._stopped.is_set():
            with self._kubectl.start("logs", "--follow", self._pod) as child:
                self._child = child
                self._take(child.stdout or ())
            self._stopped.wait(POLL_S)

    def _take(self, lines: Iterable[bytes]) -> None:
        """Print the new lines of a log that is read from its start."""
        for number, raw in enumerate(lines):
            if number >= len(self.lines):
                self.lines.append(raw.decode(errors="replace").rstrip())
                self._print(self.lines[-1])

    def _print(self, line: str) -> None:
        self._in_report = self._in_report or line == job_report.BEGIN
        if not self._in_report:
            self._show(line)
        self._in_report = self._in_report and line != job_report.END
