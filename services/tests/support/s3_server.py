"""A real S3 server for tests: SeaweedFS from conda-forge, with credentials and one bucket."""

from __future__ import annotations

import json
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


def available() -> bool:
    """Whether SeaweedFS can run here. The first call installs it, which requires micromamba."""
    return conda_forge.provide("weed") is not None


class S3Server:
    """One SeaweedFS process. `environment` has the AWS variables that a client needs."""

    bucket = "emporium"

    def __init__(self, directory: Path, host: str) -> None:
        """Choose ports and credentials, without starting the server."""
        self._directory = directory.resolve()
        self._host = host
        self._ports = dict(zip(PORT_FLAGS, _free_ports(host, len(PORT_FLAGS)), strict=True))
        self._key, self._secret = secrets.token_hex(10), secrets.token_hex(20)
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
        That takes about 15 s."""
        if self._process is not None:
            return
        (self._directory / "data").mkdir(parents=True, exist_ok=True)
        identity = {
            "name": "tests",
            "credentials": [{"accessKey": self._key, "secretKey": self._secret}],
            "actions": ["Admin", "Read", "Write", "List", "Tagging"],
        }
        (self._directory / "s3.json").write_text(json.dumps({"identities": [identity]}))
        log = self._directory / "seaweedfs.log"
        with log.open("ab") as output:
            process = self._process = subprocess.Popen(
                self._command(),
                cwd=self._directory,
                env={"HOME": str(self._directory)},  # no proxy, and none of the user's settings
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )
        with closing(self.client()) as client:
            eventually(
                lambda: process.poll() is not None or self._writable(client),
                f"SeaweedFS accepts writes; see {log}",
                START_S,
            )
        assert process.poll() is None, f"SeaweedFS exited:\n{log.read_text()[-2000:]}"

    def stop(self) -> None:
        """Kill the server, as in an outage. It keeps every object that it has acknowledged."""
        if self._process is not None:
            self._process.kill()
            self._process.wait(START_S)
            self._process = None
            for port in self._ports.values():  # no flag moves these sockets
                for path in Path("/tmp").glob(f"seaweedfs-*-grpc-{port}.sock"):
                    path.unlink(missing_ok=True)

    def _command(self) -> list[str]:
        weed = conda_forge.provide("weed")
        assert weed is not None, "SeaweedFS is not installed; it requires micromamba"
        return [
            *(str(weed), "-logtostderr", "server", "-dir=data", "-s3", "-s3.config=s3.json"),
            *(f"-ip={self._host}", f"-ip.bind={self._host}", "-s3.port.iceberg=0"),
            *(f"{flag}={port}" for flag, port in self._ports.items()),
            *("-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock"),
            *("-master.telemetry=false", "-master.peers=none"),
            *("-volume.max=100", "-volume.minFreeSpace=0"),
        ]

    def _writable(self, client: Any) -> bool:
        try:
            with suppress(ClientError):  # it exists after a restart
                client.create_bucket(Bucket=self.bucket)
            for _ in range(2):  # a new server accepts one write at once, and the next after 13 s
                client.put_object(Bucket=self.bucket, Key=".ready", Body=b"ready")
            client.delete_object(Bucket=self.bucket, Key=".ready")
        except (BotoCoreError, ClientError):
            return False
        return True


@contextmanager
def s3_server(directory: Path, host: str = "127.0.0.1") -> Iterator[S3Server]:
    """A running server that listens only on `host`, and keeps its data and log in `directory`."""
    server = S3Server(directory, host)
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
