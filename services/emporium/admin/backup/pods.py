"""Copies a store's data between its Kubernetes pods and a local directory, using `kubectl`.

`pull` copies the journals into a directory that `verify`, `backup` and `group force-new` can read.
`place` writes the result of `restore` or `force-new` to the volumes. Both run `in_pod.py` in a pod.

While `place` runs, the StatefulSets are scaled to zero, and idle pods mount the volumes. Anything
may scale them up again, so it marks every volume before it replaces the first, and unmarks the
first only after it has replaced the last. A replica with a marked volume halts. Wherever `place` is
interrupted, a store that sells therefore has only old data or only new data.

No mark outlives its purpose. A new group forms only when all its replicas are unmarked, and if the
old group still elects a leader, its marked replicas unmark themselves (`node/halted.py`). Otherwise
the command can be run again, and until then `pull` copies the journals from before it.
"""

import contextlib
import json
import os
import re
import statistics
import subprocess
import tarfile
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any, Final, Protocol

from emporium.admin.backup import in_pod
from emporium.admin.backup.rotation import BackupLedger, Position, require_one_history
from emporium.admin.backup.store_backup import HAD_ARCHIVE, StoreBackup, read_store_backup
from emporium.admin.inspect import quarantine
from emporium.admin.inspect.survey import PULLED
from emporium.admin.kubectl_messages import Messages
from emporium.contracts.edition import COURSE
from emporium.core.contracts.health.commands import FORCE_NEW
from emporium.core.contracts.roles import GROUPS
from emporium.core.contracts.rules.price_decimals import (
    DEFAULT_DECIMALS,
    decimals_in,
    decimals_record,
)
from emporium.core.migrations import backups
from emporium.core.migrations.offline import read_any_journal
from emporium.core.ops.errors import JournalError
from emporium.core.ops.files import JOURNAL
from emporium.core.ops.paths import exists
from emporium.core.storage.backup import backup_lines
from emporium.core.storage.data_folder import RESTORE, is_marked, use_up
from emporium.core.storage.decimals_file import stored_decimals
from emporium.core.storage.restore import placed_lines
from emporium.core.storage.row_table import Progress
from emporium.local.errors import LocalError
from emporium.local.folder import NOT_PULLED, StoreFolder, read_json, read_store, write_json
from emporium.local.layout import GROUP_SIZES
from emporium.local.private_format import fenced, is_private

COMMAND_S: Final = 600.0
"""How long a kubectl command may run without transferring any data."""
SHOWN_S: Final = 1.0
GONE_S: Final = 180.0
POLL_S: Final = 0.5
_DROPPED: Final = ("livenessProbe", "readinessProbe", "startupProbe", "lifecycle", "ports")
_MADE_BY: Final = "emporium/made-by"


class Source(Protocol):
    """Where journals are pulled from. All methods raise LocalError."""

    @property
    def namespace(self) -> str:
        """The namespace of the Helm release."""

    @property
    def store(self) -> str:
        """The prefix of the release's StatefulSet names."""

    def statefulset(self, role: str) -> dict[str, Any]:
        """The StatefulSet of a group."""

    def journal(self, pod: str, folder: Path) -> None:
        """Copy the journal of a running pod into `folder`."""

    def claim(self, pod: str) -> str:
        """The volume claim of a replica; empty when it was deleted."""


@dataclass(frozen=True, slots=True)
class Pods:
    """The pods of one release. `store` is the prefix of its StatefulSets' names."""

    namespace: str
    store: str
    kubectl: str = "kubectl"
    progress: Progress = lambda _: None
    context: str = ""  # empty for the current context

    def command(self, *words: str) -> list[str]:
        """Build a kubectl command line with the arguments `words`, for this namespace and
        context."""
        context = [f"--context={self.context}"] if self.context else []
        return [self.kubectl, "--namespace", self.namespace, *context, *words]

    def statefulset(self, role: str) -> dict[str, Any]:
        """The StatefulSet of a group. Raises LocalError."""
        name = f"{self.store}-{role}"
        found: dict[str, Any] = json.loads(self.run("get", "statefulset", name, "-o", "json"))
        return found

    def selector(self, *more: str) -> str:
        """Build a label selector for the release's frontend, cache, catalog and order pods, and for
        the pods of the components in `more`. Raises LocalError."""
        labels = self.statefulset("frontend")["spec"]["selector"]["matchLabels"]
        roles = ",".join(("frontend", "cache", "catalog", "order", *more))
        return ",".join(
            f"{key} in ({roles if key.endswith('/component') else value})"
            for key, value in labels.items()
        )

    def journal(self, pod: str, folder: Path) -> None:
        """Copy a pod's journal into `folder`. If its group is scaled to zero, or the pod keeps
        crashing, a temporary pod reads the volume. Raises LocalError."""
        _, role, number = pod.rsplit("-", 2)
        statefulset = self.statefulset(role)
        reader = waiting_pod(statefulset, int(number))
        with tempfile.TemporaryFile() as copied:
            if statefulset["spec"].get("replicas") == 0 and self.claim(pod):
                self.wait_until_gone([pod])
                self._copy_with(reader, copied)
            else:
                try:
                    self.run_in(pod, "copy", out=copied)
                except LocalError:
                    if not ((node := self._crashes_on(pod)) and self.claim(pod)):
                        raise
                    reader["spec"]["nodeName"] = node  # only that node can mount the volume
                    self._copy_with(reader, copied)
            copied.seek(0)
            self.progress(f"{pod}: unpacking the journal")
            unpack(pod, copied, folder)

    def _copy_with(self, reader: dict[str, Any], copied: IO[bytes]) -> None:
        copied.seek(0)
        copied.truncate()
        with self.waiting(reader) as (name,):
            self.run_in(name, "copy", out=copied)

    def _crashes_on(self, pod: str) -> str:
        """The node of a pod whose replica or init container keeps failing; otherwise empty."""
        found = json.loads(self.run("get", "pod", pod, "--ignore-not-found", "-o", "json") or "{}")
        status = found.get("status", {})
        containers = status.get("initContainerStatuses", []) + status.get("containerStatuses", [])
        crashes = any(each["restartCount"] and not each["ready"] for each in containers)
        return str(found["spec"]["nodeName"]) if crashes else ""

    def claim(self, pod: str) -> str:
        """The volume claim of a replica, as kubectl names it; empty when it was deleted. Raises
        LocalError."""
        return self.run("get", "pvc", f"data-{pod}", "--ignore-not-found", "-o", "name").strip()

    def scale(self, role: str, replicas: int) -> None:
        """Set the number of pods of a group. Raises LocalError."""
        self.run("scale", "statefulset", f"{self.store}-{role}", f"--replicas={replicas}")

    def wait_until_gone(self, names: list[str]) -> None:
        """Wait until pods have ended. Raises LocalError after `GONE_S`."""
        self.progress(f"waiting for {', '.join(names)} to terminate")
        until = time.monotonic() + GONE_S
        while left := self.run("get", "pod", *names, "--ignore-not-found", "-o", "name").split():
            if time.monotonic() > until:
                raise LocalError(f"pods did not terminate within {GONE_S:.0f} s: {', '.join(left)}")
            time.sleep(POLL_S)

    def fetch(self, path: Path, name: str | None = None) -> StoreBackup:
        """Copy a backup of the release's CronJob out of its volume, and verify it. The default is
        the newest, provided that it has the orders of all the others. Raises LocalError."""
        ends: dict[str, Position | None] = {}
        path.touch(mode=0o600, exist_ok=False)  # a backup has customers and their orders' keys
        with self._backup_volume() as (pod,), path.open("wb") as file:
            if name is None:
                found = json.loads(self.run_in(pod, "ends"))
                ends = {each: Position(*end) if end else None for each, end in found.items()}
                name = max(ends)
            self.run_in(pod, "read", name, out=file)
        backup = read_store_backup(path, self.progress)
        require_one_history(BackupLedger.of(name, backup), ends)
        return backup

    def backups(self) -> list[str]:
        """List the name and size of each backup in the CronJob's volume, oldest first. Raises
        LocalError."""
        with self._backup_volume() as (pod,):
            return self.run_in(pod, "list").splitlines()

    def delete(self, name: str, replica: str) -> None:
        """Delete a replica's quarantined journal or, without a replica, a backup. Raises
        LocalError."""
        running = contextlib.nullcontext([f"{self.store}-{replica}"])
        with running if replica else self._backup_volume() as (pod,):
            self.run_in(pod, "delete", name)

    def _backup_volume(self) -> contextlib.AbstractContextManager[list[str]]:
        name = f"{self.store}-backup"
        cronjob = json.loads(self.run("get", "cronjob", name, "-o", "json"))
        template = cronjob["spec"]["jobTemplate"]["spec"]["template"]
        if not any("persistentVolumeClaim" in each for each in template["spec"]["volumes"]):
            raise LocalError(f"{name} writes to a bucket", "use `aws s3 ls`, `cp` or `rm`")
        return self.waiting(_waiting(template, f"{name}-volume"))

    @contextlib.contextmanager
    def waiting(self, *pods: dict[str, Any]) -> Iterator[list[str]]:
        """Run `pods` for the duration of the block, and yield their names. Raises LocalError."""
        names = [pod["metadata"]["name"] for pod in pods]
        self.progress(f"starting {', '.join(names)}")
        self.run("delete", "pod", *names, "--ignore-not-found", "--wait")
        try:
            for pod in pods:
                self.run("create", "-f", "-", given=json.dumps(pod))
            self.run("wait", "--for=condition=Ready", "pod", *names, f"--timeout={GONE_S:.0f}s")
            yield names
        finally:
            self.run("delete", "pod", *names, "--ignore-not-found", "--wait")

    def run_in(
        self,
        pod: str,
        *command: str,
        source: IO[bytes] | None = None,
        out: IO[bytes] | None = None,
    ) -> str:
        """Run a command of `in_pod` in a pod, with `source` as its input. Returns its output; empty
        when it goes to `out`. Raises LocalError."""
        words = ["exec", *(["-i"] if source else []), pod]
        words += ["--", "python3", "-c", in_pod_source(), *command]
        return self.run(*words, source=source, out=out, about=pod)

    def run(
        self,
        *words: str,
        given: str = "",
        source: IO[bytes] | None = None,
        out: IO[bytes] | None = None,
        about: str = "",
        timeout_s: float | None = None,
    ) -> str:
        """Run kubectl with the text `given` or the file `source` as its input. Returns its output,
        or an empty string if the output goes to the file `out`. Raises LocalError."""
        # A credential plugin may ask for a password. Piped input belongs to this command.
        messages, interactive = Messages(), not given and os.isatty(0)
        try:
            with tempfile.TemporaryFile() as text:
                text.write(given.encode())
                text.seek(0)
                with subprocess.Popen(
                    self.command(*words),
                    stdin=source or (None if interactive else text),
                    stdout=out or subprocess.PIPE,
                    stderr=subprocess.PIPE,
                ) as process:
                    output, stderr = wait_for_end(
                        process,
                        source or out,
                        lambda size: self.progress(f"{about}: {size / 1e6:,.0f} MB"),
                        messages,
                        timeout_s,
                    )
        except FileNotFoundError:
            raise LocalError(f"{self.kubectl} not found", "install it and add it to PATH") from None
        except subprocess.TimeoutExpired as expired:
            raise LocalError(
                f"kubectl {words[0]} timed out after {expired.timeout:.0f} s without progress"
            ) from None
        if process.returncode:
            call = " ".join(words[:3])
            raise LocalError(f"kubectl {call}: {messages.reason(stderr) or 'no output'}")
        return (output or b"").decode()


def wait_for_end(
    process: subprocess.Popen[bytes],
    data: IO[bytes] | None,
    show: Callable[[int], object],
    messages: Messages | None = None,
    timeout_s: float | None = None,
) -> tuple[bytes, bytes]:
    """Wait for a process to exit, and return its stdout and stderr. `show` gets the number of bytes
    that it has read from, or written to, the file `data`. Raises subprocess.TimeoutExpired when no
    data is transferred for `timeout_s`. That limit is `COMMAND_S` by default, and once `messages`
    has shown what may be a login prompt."""
    moved, since, limit_s = 0, time.monotonic(), timeout_s or COMMAND_S
    try:
        while True:
            try:
                return process.communicate(timeout=SHOWN_S)
            except subprocess.TimeoutExpired as expired:
                if messages:
                    messages.show(expired.stderr or b"")
                    limit_s = COMMAND_S if messages.shown else limit_s
                # The child shares this file offset, so it shows the child's progress.
                offset = os.lseek(data.fileno(), 0, os.SEEK_CUR) if data else 0
                if offset != moved:
                    moved, since = offset, time.monotonic()
                    show(moved)
                elif time.monotonic() > since + limit_s:
                    expired.timeout = limit_s
                    raise
    except BaseException:
        process.kill()
        raise


def in_pod_source() -> str:
    """The source of `in_pod`, with `quarantine` inlined because the pod's image may lack it."""
    program = Path(in_pod.__file__).read_text("utf-8")
    before, after = re.split(rf"from {quarantine.__name__} import .*", program)
    return before + Path(quarantine.__file__).read_text("utf-8") + after


def unpack(pod: str, stream: IO[bytes], folder: Path) -> None:
    """Extract the tar with a pod's journal into `folder`. Raises LocalError."""
    try:
        _unpack(stream, folder)
    except (tarfile.TarError, OSError) as error:
        raise LocalError(f"{pod}: cannot unpack the journal: {error}") from None


def _unpack(stream: IO[bytes], folder: Path) -> None:
    """Extract the known journal files. Raises OSError for any other member of the tar."""
    folder.mkdir(parents=True)
    with tarfile.open(fileobj=stream, mode="r|") as tar:
        for member in tar:
            content = tar.extractfile(member)
            parent, slash, name = member.name.rpartition("/")
            is_inside = not slash or quarantine.SET_ASIDE.fullmatch(parent)
            if (
                not is_inside
                or name not in (*in_pod.COPIED, in_pod.RESTORING, quarantine.SUPERSEDED)
                or content is None
            ):
                raise OSError(f"unexpected file {member.name!r} in the archive")
            (folder / parent).mkdir(exist_ok=True)
            with (folder / member.name).open("xb") as file:
                while chunk := content.read(1 << 20):
                    file.write(chunk)


def waiting_pod(statefulset: dict[str, Any], number: int) -> dict[str, Any]:
    """The manifest of an idle pod that mounts a replica's volume."""
    name = f"{statefulset['metadata']['name']}-{number}"
    pod = _waiting(statefulset["spec"]["template"], f"{name}-volume")
    pod["spec"]["volumes"] = [
        *(volume for volume in pod["spec"].get("volumes", []) if volume["name"] != "data"),
        {"name": "data", "persistentVolumeClaim": {"claimName": f"data-{name}"}},
    ]
    return pod


def _waiting(template: dict[str, Any], name: str) -> dict[str, Any]:
    """The manifest of an idle pod with the permissions and volumes of `template`."""
    spec: dict[str, Any] = json.loads(json.dumps(template["spec"]))
    # The restore's init container would write to the volume, or wait for an unusable archive.
    for field in ("affinity", "topologySpreadConstraints", "initContainers"):
        spec.pop(field, None)
    spec["automountServiceAccountToken"] = False
    container = spec["containers"][0]  # drop the user's sidecars, which may write to the volume
    spec["containers"] = [container]
    for field in _DROPPED:
        container.pop(field, None)
    container["command"] = ["python3", "-c", in_pod_source(), "wait"]
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": name,
            "labels": {_MADE_BY: "emporium-pods"},
        },
        "spec": {**spec, "restartPolicy": "Never"},
    }


def _setting(statefulset: dict[str, Any], name: str, default: str | None = None) -> str:
    """Read the environment variable `EMPORIUM_<name>` from a StatefulSet's pod template. Raises
    LocalError if it is absent and has no default."""
    container = statefulset["spec"]["template"]["spec"]["containers"][0]
    for variable in container.get("env", []):
        if variable["name"] == f"EMPORIUM_{name}":
            return str(variable.get("value", ""))
    if default is not None:
        return default
    raise LocalError(
        f"EMPORIUM_{name} is not set in StatefulSet {statefulset['metadata']['name']}",
        "--store must be the prefix of the release's StatefulSet names",
    )


def _dialect(statefulset: dict[str, Any]) -> str:
    """The dialect of a group's pods; empty for the default, which the chart does not set."""
    return _setting(statefulset, "DIALECT", "")


def _decimals(statefulset: dict[str, Any]) -> int:
    return int(_setting(statefulset, "PRICE_DECIMALS", "") or DEFAULT_DECIMALS)


def group_size(statefulset: dict[str, Any], role: str) -> int:
    """The configured number of replicas, which scaling does not change. Raises LocalError."""
    return len(_setting(statefulset, role.upper()).split(","))


def archive_of(statefulset: dict[str, Any]) -> str:
    """The archive URL of the catalog's StatefulSet, or an empty string."""
    return _setting(statefulset, "ARCHIVE", "")


# --- the commands ---


def pull(pods: Source, folder: StoreFolder) -> Iterator[str]:
    """Copy every journal that can be reached into a new directory. Yields a status message for
    each. An unreachable replica whose volume still exists gets a `NOT_PULLED` file, so that
    recovery does not treat its journal as lost. Raises LocalError."""
    return (sentence for sentence, _ in pull_checked(pods, folder))


def pull_checked(pods: Source, folder: StoreFolder) -> Iterator[tuple[str, bool]]:
    """Like `pull`, but pairs each message with whether it reports an intact journal."""
    if any((folder.root / "replicas").glob("*/*")) or exists(folder.store_file):
        raise LocalError(
            f"{folder.root} already contains data", "choose a new directory with --data"
        )
    store: dict[str, Any] = {PULLED: True}
    has_archive = False
    for role in GROUPS:
        statefulset = pods.statefulset(role)
        store["edition"] = _setting(statefulset, "EDITION")
        store[role] = group_size(statefulset, role)
        store[f"{role}_mode"] = _setting(statefulset, "MODE")
        if dialect := _dialect(statefulset):
            store["dialect"] = dialect
        configured = _decimals(statefulset)
        has_archive |= bool(archive_of(statefulset))
    folder.make()
    settings = {"PRIVATE": private} if (private := _setting(statefulset, "PRIVATE", "")) else {}
    if has_archive:
        settings[HAD_ARCHIVE] = "true"
    if settings:
        write_json(folder.settings_file, fenced(settings))
    store["made"] = f"{pods.namespace}/{pods.store}, {time.strftime('%Y-%m-%d %H:%M:%S')}"
    write_json(folder.store_file, store | decimals_record(configured))
    recorded: list[int] = []
    # Copy the order replicas first. The catalog's journals are then newer, and include every copied
    # order.
    for name in (
        f"{role}-{number}" for role in ("order", "catalog") for number in range(store[role])
    ):
        target = folder.replica(name)
        try:
            pods.journal(f"{pods.store}-{name}", target)
        except LocalError as error:
            yield (
                f"{name}: NOT pulled: {error}{_mark_unless_lost(pods, name, target, error)}",
                False,
            )
            continue
        if is_marked(target):
            (target / in_pod.RESTORING).unlink()
            yield f"{name}: a restore is unfinished, so this is the data from before it", False
        report, _ = read_any_journal(target)
        state = f"intact, up to entry {report.last_index}" if report.group else "empty journal"
        extra = "".join(
            f"; {'also pulled' if exists(each / JOURNAL) else 'nothing readable in'} {each.name}"
            for each in sorted(target.glob("set-aside-*"))
        )
        intact = report.whole and bool(report.group)
        yield f"{name}: {'; '.join(report.problems) or state}{extra}", intact
        try:
            if report.group and (decimals := stored_decimals(target)) is not None:
                recorded.append(decimals)
        except JournalError as error:
            yield f"{name}: {error}", False
    # Prefer the price decimals that the replicas have recorded. The StatefulSets may since have
    # been given another value, which their new pods reject.
    if recorded:
        write_json(folder.store_file, store | decimals_record(statistics.mode(recorded)))


def _mark_unless_lost(pods: Source, name: str, target: Path, error: LocalError) -> str:
    """Write `NOT_PULLED` in place of a journal, unless its volume claim was deleted. Returns a
    clause for the status message that says whether the journal counts as lost."""
    try:
        lost = not pods.claim(f"{pods.store}-{name}")
    except LocalError:  # unknown: the volume may still exist
        lost = False
    if lost:
        return "; its volume claim was deleted, so the journal counts as lost"
    target.mkdir(parents=True, exist_ok=True)
    (target / NOT_PULLED).write_text(f"{error}\n", "utf-8")
    return "; the journal may still be intact in its volume"


def place(pods: Pods, folder: StoreFolder) -> Iterator[str]:
    """Write the new groups' initial (bootstrap) states, which `restore` or `force-new` has prepared
    in `folder`, into the volumes. Yields a status message for each step. Stops the groups before
    and starts them after. Raises LocalError, and then the groups stay stopped."""
    parts = starting_states(folder)
    sets = {role: pods.statefulset(role) for role in parts}
    for role, states in parts.items():
        if (have := group_size(sets[role], role)) != len(states):
            raise LocalError(
                f"the release has {have} {role} replicas, but {folder.root} has {len(states)}",
                "install a release with the same number of replicas first",
            )
    store, settings = read_store(folder) or {}, read_json(folder.settings_file) or {}
    check_fit(str(folder.root), store["edition"], decimals_in(store), settings, sets.values())
    lines = {role: _placed_lines(states[0].parent, role) for role, states in parts.items()}
    dialect = store.get("dialect")
    if dialect and any((_dialect(each) or COURSE) != dialect for each in sets.values()):
        yield f"warning: the data uses dialect {dialect}; set the chart's `dialect` to match"
    for role in parts:
        pods.scale(role, 0)
        yield f"{role}: stopped"
    names = {role: [f"{pods.store}-{role}-{n}" for n in range(len(parts[role]))] for role in parts}
    pods.wait_until_gone([name for group in names.values() for name in group])
    idle = (waiting_pod(sets[role], n) for role in parts for n in range(len(parts[role])))
    with pods.waiting(*idle) as volumes:
        for volume in volumes:
            pods.run_in(volume, "mark")
        for role, group in names.items():
            yield from _place_group(pods, group, lines[role])
        for volume in reversed(volumes):  # the catalog last, because it writes to the archive
            pods.run_in(volume, "unmark")
    for role, states in parts.items():
        pods.scale(role, len(states))
        _use_up(folder, role, len(states))
        yield f"{role}: starting {len(states)} replicas"
    for role, states in parts.items():
        for number in range(len(states), GROUP_SIZES[-1]):
            # The restore has succeeded, so a failure to give this hint is not an error.
            with contextlib.suppress(LocalError):
                if claim := pods.claim(f"{pods.store}-{role}-{number}"):
                    yield (
                        f"{claim} holds the old group's data: delete it before adding {role}"
                        " replicas"
                    )


def _place_group(pods: Pods, replicas: list[str], lines: Iterable[str]) -> Iterator[str]:
    with tempfile.TemporaryFile() as state:
        pods.progress("reading the bootstrap state")
        state.writelines(line.encode() for line in lines)
        for name in replicas:
            state.seek(0)
            done = pods.run_in(f"{name}-volume", "place", source=state)
            # Drop the directory at the start of the output, because it is the same in every pod.
            yield f"{name}:{done.strip().partition(':')[2]}"


def check_fit(
    source: str,
    edition: str,
    decimals: int,
    settings: Mapping[str, object],
    statefulsets: Iterable[dict[str, Any]],
) -> None:
    """Raise LocalError if the release could not start from the data in `source`, or would serve the
    data of a private store to everyone."""
    for each in statefulsets:
        if (installed := _setting(each, "EDITION")) != edition:
            raise LocalError(
                f"{source} has the edition {edition}, but the release has {installed}",
                f"uninstall it, delete its claims, and install it with edition={edition}",
            )
        if _decimals(each) != decimals:
            raise LocalError(
                f"the prices in {source} have {decimals} decimal places",
                f"install a release with priceDecimals={decimals} first",
            )
        if is_private(settings) and not is_private({"PRIVATE": _setting(each, "PRIVATE", "")}):
            raise LocalError(
                f"the store in {source} is private, but the release is not",
                "set private=true first; to make the data public, set private=false afterwards",
            )


def _placed_lines(directory: Path, role: str) -> Iterator[str]:
    try:
        old = backups.read_placed(directory, role)
        return backup_lines(*old) if old else placed_lines(directory, role)
    except (JournalError, OSError) as error:
        raise LocalError(f"{directory.name}: {error}") from None


def _use_up(folder: StoreFolder, role: str, replicas: int) -> None:
    """Mark bootstrap states as used, because writing them to the volumes again would undo all later
    changes. Raises LocalError."""
    try:
        for number in range(replicas):
            use_up(folder.replica(f"{role}-{number}"))
    except OSError as error:
        raise LocalError(f"cannot mark the bootstrap state as used: {error}") from None


def starting_states(folder: StoreFolder) -> dict[str, list[Path]]:
    """The bootstrap state files in `folder`, by role and replica id. Raises LocalError if there are
    none, or if only some replicas of a group have one."""
    store = read_store(folder) or {}
    found: dict[str, list[Path]] = {}
    for role in GROUPS:
        files = [folder.replica(f"{role}-{n}") / RESTORE for n in range(int(store.get(role, 0)))]
        existing = [file for file in files if exists(file)]
        if existing and len(existing) < len(files):
            raise LocalError(
                f"{folder.root} has a bootstrap state for only {len(existing)} of {len(files)}"
                f" {role} replicas"
            )
        if existing:
            found[role] = files
    if not found:
        raise LocalError(
            f"{folder.root} contains no unused bootstrap state",
            f"run {folder.command('restore FILE')} or {folder.command(f'{FORCE_NEW} ROLE')} first",
        )
    return found
