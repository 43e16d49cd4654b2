"""Real S3 servers from conda-forge, with credentials and one bucket. TEST_S3_SERVER selects the
server for tests that name none."""

import json
import os
import secrets
import socket
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import Any

import boto3
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

from emporium_tools import conda_forge
from tests.support.waiting import eventually

PORT_FLAGS = tuple(
    f"-{part}.port{kind}" for part in ("s3", "master", "volume", "filer") for kind in ("", ".grpc")
)
PORTS = range(29_000, 30_000)
"""Between stores' ports and ephemeral ports, which could take a stopped server's."""
START_S = 120
DEFAULT = os.environ.get("TEST_S3_SERVER", "seaweedfs")


def available(kind: str = DEFAULT) -> bool:
    """Whether a server can run here. The first call installs it, which requires micromamba."""
    return conda_forge.provide(SERVERS[kind].program) is not None


class S3Server:
    """One server process. `environment` has the AWS variables that a client needs."""

    bucket = "emporium"
    program: str
    settings: tuple[tuple[str, str], ...] = ()  # its environment

    def __init__(self, directory: Path, host: str) -> None:
        """Choose ports and credentials, without starting the server."""
        self._directory = directory.resolve()
        self._host = host
        self._ports = dict(zip(PORT_FLAGS, _free_ports(host, len(PORT_FLAGS)), strict=True))
        self._key, self._secret = f"GK{secrets.token_hex(12)}", secrets.token_hex(32)  # as Garage's
        self._process: subprocess.Popen[bytes] | None = None
        self.endpoint = f"http://{host}:{self._ports['-s3.port']}"
        self.environment = {
            "AWS_ACCESS_KEY_ID": self._key,
            "AWS_SECRET_ACCESS_KEY": self._secret,
            "AWS_DEFAULT_REGION": "us-east-1",
            "AWS_ENDPOINT_URL": self.endpoint,
            "AWS_EC2_METADATA_DISABLED": "true",
        }

    def client(self) -> Any:
        """A new boto3 client that uses no proxy and does not retry. The caller closes it."""
        session = boto3.Session(self._key, self._secret, region_name="us-east-1")
        config = Config(proxies={}, retries={"total_max_attempts": 1}, read_timeout=30)
        return session.client("s3", endpoint_url=self.endpoint, config=config)

    def start(self) -> None:
        """Start with the same data and ports as before, and wait until the bucket is writable.
        SeaweedFS takes about 15 s."""
        if self._process is not None:
            return
        (self._directory / "data").mkdir(parents=True, exist_ok=True)
        log = self._directory / f"{self.program}.log"
        with log.open("ab") as output:
            process = self._process = self._spawn(self._configure(), output)
        with closing(self.client()) as client:
            eventually(
                lambda: process.poll() is not None or self._writable(client),
                f"{self.program} accepts writes; see {log}",
                START_S,
            )
        assert process.poll() is None, f"{self.program} exited:\n{log.read_text()[-2000:]}"

    def stop(self) -> None:
        """Kill the server, as in an outage. It keeps every object that it has acknowledged."""
        if self._process is not None:
            self._process.kill()
            self._process.wait(START_S)
            self._process = None

    def _spawn(self, arguments: list[str], output: Any) -> subprocess.Popen[bytes]:
        program = conda_forge.provide(self.program)
        assert program is not None, f"{self.program} is not installed; it requires micromamba"
        return subprocess.Popen(
            [program, *arguments],
            cwd=self._directory,
            env=dict(self.settings, HOME=str(self._directory)),  # no proxy or user's settings
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
        )

    def _configure(self) -> list[str]:
        """Write the configuration, and return the server's arguments."""
        raise NotImplementedError

    def _create_bucket(self, client: Any) -> None:
        client.create_bucket(Bucket=self.bucket)

    def _writable(self, client: Any) -> bool:
        try:
            with suppress(ClientError):  # it exists after a restart
                self._create_bucket(client)
            for _ in range(2):  # SeaweedFS accepts one write at once, and the next after 13 s
                client.put_object(Bucket=self.bucket, Key=".ready", Body=b"ready")
            client.delete_object(Bucket=self.bucket, Key=".ready")
        except BotoCoreError, ClientError:
            return False
        return True


class _SeaweedFS(S3Server):
    program = "weed"

    def _configure(self) -> list[str]:
        identity = {
            "name": "tests",
            "credentials": [{"accessKey": self._key, "secretKey": self._secret}],
            "actions": ["Admin", "Read", "Write", "List", "Tagging"],
        }
        (self._directory / "s3.json").write_text(json.dumps({"identities": [identity]}))
        return [
            *("-logtostderr", "server", "-dir=data", "-s3", "-s3.config=s3.json"),
            *(f"-ip={self._host}", f"-ip.bind={self._host}", "-s3.port.iceberg=0"),
            *(f"{flag}={port}" for flag, port in self._ports.items()),
            *("-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock"),
            *("-master.telemetry=false", "-master.peers=none"),
            *("-volume.max=100", "-volume.minFreeSpace=0"),
        ]

    def stop(self) -> None:
        super().stop()
        for port in self._ports.values():  # no flag moves these sockets
            for path in Path("/tmp").glob(f"seaweedfs-*-grpc-{port}.sock"):
                path.unlink(missing_ok=True)


class _MinIO(S3Server):
    program = "minio"

    def _configure(self) -> list[str]:
        self.settings = (
            ("MINIO_ROOT_USER", self._key),
            ("MINIO_ROOT_PASSWORD", self._secret),
            *((f"MINIO_{name}", "off") for name in ("UPDATE", "CALLHOME_ENABLE", "BROWSER")),
        )
        return ["server", "--quiet", "--address", self.endpoint.removeprefix("http://"), "data"]


class _LockedMinIO(_MinIO):
    """Its bucket has Object Lock, and therefore versioning."""

    def _create_bucket(self, client: Any) -> None:
        client.create_bucket(Bucket=self.bucket, ObjectLockEnabledForBucket=True)

    def start(self) -> None:
        super().start()
        rule = {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}
        lock = {"ObjectLockEnabled": "Enabled", "Rule": rule}
        with closing(self.client()) as client:
            client.put_object_lock_configuration(Bucket=self.bucket, ObjectLockConfiguration=lock)
            assert client.get_bucket_versioning(Bucket=self.bucket)["Status"] == "Enabled"


class _Garage(S3Server):
    program = "garage"
    settings = (("GARAGE_CONFIG_FILE", "garage.toml"),)

    def _configure(self) -> list[str]:
        rpc = f"{self._host}:{self._ports['-master.port']}"
        (self._directory / "garage.toml").write_text(f"""
            metadata_dir = "meta"
            data_dir = "data"
            replication_factor = 1
            rpc_bind_addr = "{rpc}"
            rpc_public_addr = "{rpc}"
            rpc_secret = "{self._secret}"
            s3_api.s3_region = "us-east-1"
            s3_api.api_bind_addr = "{self.endpoint.removeprefix("http://")}"
        """)
        return ["server"]

    def _writable(self, client: Any) -> bool:
        if (node := self._directory / "meta/node_key.pub").exists():
            for command in (  # each fails if it is too early, or already done
                f"layout assign -z test -c 1G {node.read_bytes().hex()}",
                "layout apply --version 1",
                f"key import --yes {self._key} {self._secret}",
                f"key allow --create-bucket {self._key}",
            ):
                self._spawn(command.split(), subprocess.DEVNULL).wait(START_S)
        return super()._writable(client)


SERVERS: dict[str, type[S3Server]] = {
    "seaweedfs": _SeaweedFS,
    "minio": _MinIO,
    "minio-locked": _LockedMinIO,
    "garage": _Garage,
}


@contextmanager
def s3_server(directory: Path, host: str = "127.0.0.1", kind: str = DEFAULT) -> Iterator[S3Server]:
    """A running server that listens only on `host`, and keeps its data and log in `directory`."""
    server = SERVERS[kind](directory, host)
    try:
        server.start()
        yield server
    finally:
        server.stop()


def _free_ports(host: str, count: int) -> list[int]:
    ports: list[int] = []
    with ExitStack() as held:
        for port in secrets.SystemRandom().sample(PORTS, 200):
            with suppress(OSError):
                held.enter_context(socket.socket()).bind((host, port))
                ports.append(port)
            if len(ports) == count:
                return ports
    raise AssertionError(f"cannot bind {count} ports on {host}")
