"""A bucket outside the local cluster that its pods can reach.

Pods reach nothing beyond the network namespace of the control plane, so the server runs there. One
thread enters it and does everything that concerns the server.
"""

import os
import socket
from collections.abc import Iterator
from concurrent.futures import Executor
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final
from unittest import mock
from urllib.parse import urlsplit

from emporium_e2e._namespaces import thread_in
from emporium_e2e.client import ASK_S, Kubectl
from emporium_e2e.cluster import Cluster
from emporium_tools.errors import ToolError
from emporium_tools.programs import run
from tests.support.processes.s3_server import S3Server, available, s3_server

SECRET: Final = "bucket-keys"  # noqa: S105 - the name of a Secret


@dataclass(frozen=True, slots=True)
class Bucket:
    """The server, and the thread that can reach it."""

    server: S3Server
    thread: Executor

    def grant(self, kubectl: Kubectl) -> list[str]:
        """Create a Secret with the keys. Returns the Helm options that let pods use the server."""
        environment = self.server.environment
        names = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_EC2_METADATA_DISABLED")
        literals = [f"--from-literal={name}={environment[name]}" for name in names]
        kubectl.text("create", "secret", "generic", SECRET, *literals)
        values = {
            "endpoint": self.server.endpoint,
            "region": environment["AWS_DEFAULT_REGION"],
            "existingSecret": SECRET,
        }
        sections = ("archive", "backup.s3")
        return [f"--set={each}.{key}={value}" for each in sections for key, value in values.items()]

    def objects(self, prefix: str) -> dict[str, bytes]:
        """The content of each object below a prefix."""

        def read() -> dict[str, bytes]:
            name = self.server.bucket
            with closing(self.server.client()) as s3:
                pages = s3.get_paginator("list_objects_v2").paginate(Bucket=name, Prefix=prefix)
                keys = [each["Key"] for page in pages for each in page.get("Contents", ())]
                found = {}
                for key in keys:
                    with suppress(s3.exceptions.NoSuchKey):  # a marker that has been replaced
                        found[key] = s3.get_object(Bucket=name, Key=key)["Body"].read()
                return found

        return self.thread.submit(read).result()

    @contextmanager
    def partitioned(self) -> Iterator[None]:
        """Drop the cluster's packets to the server during the block."""
        port = str(urlsplit(self.server.endpoint).port)
        rule = ("INPUT", "!", "-i", "lo", "-p", "tcp", "--dport", port, "-j", "DROP")
        self.thread.submit(run, ("iptables", "-w", "-I", *rule), ASK_S).result()
        try:
            yield
        finally:
            self.thread.submit(run, ("iptables", "-w", "-D", *rule), ASK_S).result()


@contextmanager
def bucket_beside(cluster: Cluster, directory: Path, kind: str) -> Iterator[Bucket]:
    """An empty bucket at the API server's address, for a cluster of type `own`."""
    kubectl = cluster.kubectl("default")
    if kubectl.kubeconfig is None or not available(kind):  # the thread could not download it
        raise ToolError(f"a bucket requires the local cluster and {kind}", "install micromamba")
    host = kubectl.get("endpointslice", "kubernetes")["endpoints"][0]["addresses"][0]
    with ExitStack() as stack, thread_in(cluster, "fabric") as thread:
        starting = thread.submit(lambda: stack.enter_context(s3_server(directory, host, kind)))
        server = starting.result()
        # Commands on this machine cannot reach the server. A closed port and explicit keys keep
        # them from looking for credentials, and from asking AWS for a bucket of that name.
        closed = stack.enter_context(socket.socket())
        closed.bind(("127.0.0.1", 0))
        endpoint = f"http://127.0.0.1:{closed.getsockname()[1]}"
        with mock.patch.dict(os.environ, server.environment, AWS_ENDPOINT_URL=endpoint):
            yield Bucket(server, thread)
