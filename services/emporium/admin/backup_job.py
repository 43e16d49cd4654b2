"""`python3 -m emporium.admin.backup_job`: backs up a store from inside Kubernetes.

    backup_job --store NAME --keep 7 /backups [--bucket BUCKET --prefix PREFIX]

The chart's CronJob runs it. It copies the journals of all replicas, as `emporium pods pull` does,
makes one backup of them, and verifies that backup. Only then does it delete the oldest backups,
provided that their ledger is a prefix of the new backup's ledger. The backup directory also holds
the temporary copies. With `--bucket`, the backup is then moved to S3. The job retries for some
minutes, because the store may have just been installed, or may briefly lack a majority. If no
backup was made, it deletes nothing, prints the reason as its last line, and exits with status 1.
"""

import argparse
import contextlib
import http.client
import json
import os
import ssl
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from enum import IntEnum
from http import HTTPStatus
from pathlib import Path
from typing import Any, Final, Protocol
from urllib.parse import urlencode

lazy import websocket
lazy from boto3.exceptions import Boto3Error
lazy from botocore.exceptions import BotoCoreError, ClientError

from emporium.admin.backup.bucket_index import BucketIndex
from emporium.admin.backup.in_pod import SUFFIX
from emporium.admin.backup.object_store import s3_client
from emporium.admin.backup.pods import Source, in_pod_source, pull, unpack
from emporium.admin.backup.rotation import is_backup_of, read_ledger, read_position, replaced
from emporium.admin.backup.scratch import remove_abandoned, scratch_in
from emporium.admin.backup.store_backup import back_up, read_store_backup
from emporium.core.ops.errors import DataFolderInUse
from emporium.core.ops.files import sync_folder
from emporium.core.ops.telemetry.audit_log import AuditLog
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, read_store

ACCOUNT: Final = Path("/var/run/secrets/kubernetes.io/serviceaccount")
ANSWER_S: Final = 60.0
"""The socket timeout for the API server, including the output of commands in pods."""
PATIENCE_S: Final = 300
PAUSE_S: Final = 10.0
# Prefix of the directory for the copied journals and the unverified backup.


class Channel(IntEnum):
    """The stream to which a WebSocket message of Kubernetes' `exec` belongs, given by its first
    byte."""

    OUTPUT = 1
    ERRORS = 2
    END = 3


class Bucket(Protocol):
    """The methods of boto3's S3 client that the job uses. They raise boto3's errors."""

    def upload_file(self, path: str, bucket: str, key: str) -> object:
        """Upload a file, in several parts if it is large."""

    def download_file(self, bucket: str, key: str, path: str) -> object:
        """Copy an object into a file."""

    def list_objects_v2(self, **named: str) -> dict[str, Any]:
        """List at most 1,000 objects, sorted by their keys."""

    def delete_object(self, **named: str) -> object:
        """Delete an object."""


class InClusterPods:
    """Accesses a store's pods through the API server, with this pod's ServiceAccount."""

    def __init__(self, store: str) -> None:
        """`store` is the prefix of the store's StatefulSet names. Raises LocalError outside of a
        pod."""
        try:
            host, port = (os.environ[f"KUBERNETES_SERVICE_{name}"] for name in ("HOST", "PORT"))
            self.namespace = (ACCOUNT / "namespace").read_text("utf-8")
        except (KeyError, OSError) as error:
            raise LocalError(f"not running in a pod with a ServiceAccount: {error}") from None
        self.store = store
        self._server = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"

    def statefulset(self, role: str) -> dict[str, Any]:
        """The StatefulSet of a group. Raises LocalError."""
        name = f"{self.store}-{role}"
        found = self._get(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/{name}")
        if found is None:
            raise LocalError(f"StatefulSet {name} not found in namespace {self.namespace}")
        return found

    def claim(self, pod: str) -> str:
        """The name of a replica's volume claim; empty when it was deleted. Raises LocalError."""
        path = f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims/data-{pod}"
        return "" if self._get(path) is None else f"data-{pod}"

    def journal(self, pod: str, folder: Path) -> None:
        """Copy the journal of a running pod into `folder`. Raises LocalError."""
        with tempfile.TemporaryFile(dir=folder.parent.parent) as copied:
            for data in self._execute(pod, ("python3", "-c", in_pod_source(), "backup")):
                copied.write(data)
            copied.seek(0)
            unpack(pod, copied, folder)

    def _headers(self) -> dict[str, str]:
        """Build the Authorization header for the API server. The token is read each time, because
        Kubernetes rotates it about once an hour."""
        return {"Authorization": f"Bearer {(ACCOUNT / 'token').read_text('utf-8').strip()}"}

    def _get(self, path: str) -> dict[str, Any] | None:
        """Fetch an API object, or return None if it does not exist. Raises LocalError."""
        # This context verifies the certificate chain and the host name. The default context is not
        # used, because from Python 3.13 on it requires X.509 extensions that older clusters' CAs
        # lack.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        try:
            context.load_verify_locations(ACCOUNT / "ca.crt")
            api = http.client.HTTPSConnection(self._server, timeout=ANSWER_S, context=context)
            with contextlib.closing(api):
                api.request("GET", path, headers=self._headers())
                with api.getresponse() as answer:
                    if answer.status == HTTPStatus.OK:
                        return dict(json.load(answer))
        except (http.client.HTTPException, OSError, ValueError) as error:
            raise LocalError(f"Kubernetes API request failed: {error}") from None
        if answer.status == HTTPStatus.NOT_FOUND:
            return None
        raise LocalError(f"Kubernetes API request failed: {answer.status} {answer.reason}: {path}")

    def _execute(self, pod: str, command: Sequence[str]) -> Iterator[bytes]:
        """Run a command in a pod, and yield its output in chunks. Raises LocalError, also after the
        last chunk if the command has failed."""
        # The official Kubernetes client would buffer the whole output in memory.
        asked = [*(("command", word) for word in command), ("stdout", "1"), ("stderr", "1")]
        path = f"/api/v1/namespaces/{self.namespace}/pods/{pod}/exec?{urlencode(asked)}"
        errors, end = b"", b""
        try:
            connection = websocket.create_connection(
                f"wss://{self._server}{path}",
                timeout=ANSWER_S,
                header=self._headers(),
                subprotocols=["v4.channel.k8s.io"],
                sslopt={"ca_certs": str(ACCOUNT / "ca.crt")},
                http_no_proxy=["*"],
                http_proxy_host="unused",  # without a host, websocket-client ignores http_no_proxy
            )
            with contextlib.closing(connection):
                while not end:
                    message = connection.recv()
                    # Data always arrives as bytes, so anything else means that the connection
                    # closed.
                    if not message or isinstance(message, str):
                        break
                    match message[0]:
                        case Channel.OUTPUT:
                            yield message[1:]
                        case Channel.ERRORS:
                            errors += message[1:]
                        case Channel.END:
                            end = message[1:]
        except (websocket.WebSocketException, OSError) as error:
            raise LocalError(f"cannot reach {pod}: {error}") from None
        if not end or json.loads(end).get("status") != "Success":
            lines = errors.decode(errors="replace").strip().splitlines()
            raise LocalError(f"{pod}: {(lines or ['the connection was lost'])[-1]}")


def make_backup(pods: Source, folder: Path, say: Callable[[str], object]) -> Path:
    """Make one backup in `folder`, verified. Returns its path. Raises LocalError."""
    made = folder / f"{pods.store}-{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())}{SUFFIX}"
    try:
        remove_abandoned(folder)
        with scratch_in(folder) as scratch:
            pulled = StoreFolder(scratch / "data")
            for line in pull(pods, pulled):
                say(line)
            if (store := read_store(pulled)) is None:
                raise LocalError("no replica has a journal yet")
            new = scratch / made.name
            back_up(pulled, store, new, say, lambda _: None)
            found = read_store_backup(new, lambda _: None)
            new.replace(made)
        sync_folder(folder)
    except OSError as error:
        raise LocalError(f"{folder}: {error.strerror}") from None
    except DataFolderInUse as error:
        raise LocalError(str(error)) from None
    AuditLog("backup", 0, "").write("backed_up", [{"to": made.name}])
    size = made.stat().st_size
    say(f"{made.name}: {found.orders('order')} orders, {size:,} bytes, verified")
    return made


def make_backup_soon(
    pods: Source, folder: Path, say: Callable[[str], object], patience_s: float
) -> Path:
    """Like `make_backup`, but retries for up to `patience_s` seconds."""
    until = time.monotonic() + patience_s
    while True:
        try:
            return make_backup(pods, folder, say)
        except LocalError as error:
            if time.monotonic() + PAUSE_S > until:
                raise
            say(f"backup failed, retrying: {error}")
            time.sleep(PAUSE_S)


def keep_newest(
    folder: Path,
    store: str,
    keep: int,
    made: Path | None = None,
    say: Callable[[str], object] = lambda _: None,
) -> list[str]:
    """Among the backups whose ledger is a prefix of the ledger in the backup `made`, delete all but
    the newest `keep`. `made` defaults to the store's latest backup. Returns the deleted names.
    Raises LocalError."""
    paths = sorted(path for path in folder.glob(f"*{SUFFIX}") if is_backup_of(store, path.name))
    if not paths:
        return []
    made = made or paths[-1]
    others = {path.name: read_position(path) for path in paths if path.name != made.name}
    old = replaced(read_ledger(made), others, keep, say)
    for name in old:
        (folder / name).unlink(missing_ok=True)
    return old


def move_to_bucket(
    s3: Bucket,
    made: Path,
    bucket: str,
    prefix: str,
    keep: int,
    *,
    say: Callable[[str], object] = lambda _: None,
) -> list[str]:
    """Upload a backup, rotate the bucket's backups as `keep_newest` does, and delete the local
    file. Returns the deleted keys. Raises boto3's errors, and LocalError."""
    ledger = read_ledger(made)
    with scratch_in(made.parent) as scratch:
        index = BucketIndex(s3, bucket, prefix, scratch, say)
        # Before the upload, write the backup's record, an empty object whose name says where the
        # backup's ledger ends. Then an interruption leaves no backup without a record, and the
        # newest object in the bucket is a backup rather than a record.
        index.record(made.name, made.stat().st_size, ledger.end if ledger else None)
        s3.upload_file(str(made), bucket, f"{prefix}{made.name}")
        others = index.others(made.name.rpartition("-")[0], made.name)
    old = replaced(ledger, others, keep, say)
    made.unlink()
    for name in old:
        s3.delete_object(Bucket=bucket, Key=f"{prefix}{name}")
    index.prune(others.keys() - old, made.name)
    return [f"{prefix}{name}" for name in old]


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the job, and return the exit status."""
    parser = argparse.ArgumentParser(prog="backup_job", description="Back up a store from a pod.")
    parser.add_argument("folder", type=Path, help="directory for backups and temporary files")
    parser.add_argument(
        "--store", required=True, help="prefix of the store's StatefulSet names (required)"
    )
    parser.add_argument(
        "--keep",
        type=int,
        default=7,
        help="number of backups of the store's current history to keep (default: %(default)s)",
    )
    parser.add_argument(
        "--patience",
        type=int,
        default=PATIENCE_S,
        help="time limit for retries in seconds (default: %(default)s)",
    )
    parser.add_argument(
        "--bucket", default="", help="S3 bucket to move the backup to (default: none)"
    )
    parser.add_argument("--prefix", default="", help="prefix of the S3 object keys (default: none)")
    given = parser.parse_args(arguments)

    def say(line: str) -> None:
        print(line, flush=True)

    try:
        pods = InClusterPods(given.store)
        made = make_backup_soon(pods, given.folder, say, given.patience)
        if given.bucket:
            deleted = _upload(made, given.bucket, given.prefix, given.keep, say)
            say(f"moved to s3://{given.bucket}/{given.prefix}{made.name}")
        else:
            deleted = keep_newest(given.folder, given.store, given.keep, made, say)
    except LocalError as error:
        say(f"NO BACKUP: {error}")
        return 1
    if deleted:
        say(f"deleted: {', '.join(deleted)}")
    return 0


def _upload(
    made: Path, bucket: str, prefix: str, keep: int, say: Callable[[str], object]
) -> list[str]:
    """Call `move_to_bucket` with this pod's credentials. Raises LocalError."""
    try:
        with contextlib.closing(s3_client(timeout_s=60, attempts=5)) as s3:
            return move_to_bucket(s3, made, bucket, prefix, keep, say=say)
    except (Boto3Error, BotoCoreError, ClientError, OSError, ValueError) as error:
        made.unlink(missing_ok=True)
        raise LocalError(f"s3://{bucket}: {error}") from None


if __name__ == "__main__":
    sys.exit(main())
