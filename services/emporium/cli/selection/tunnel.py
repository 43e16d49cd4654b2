"""Forwards a loopback port to a responding Kubernetes pod for as long as a command runs.

    client --HTTP--> Tunnel --HTTP or HTTPS--> kubectl port-forward --> API server --> pod

kubectl is bound to one pod, and notices its loss only at the next connection. The tunnel therefore
owns the clients' port, and probes the pod before it relays a connection. It never repeats a
request: a client sees a broken connection, and applies its own retry rules.
"""

import asyncio
import contextlib
import http.client
import os
import re
import socket
import socketserver
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from emporium.admin.backup.pods import Pods
from emporium.admin.kubectl_messages import Messages
from emporium.cli.selection.credentials import trust_of
from emporium.cli.selection.release import Pod, name_of, pods_hint, running_pods
from emporium.cli.shared.console import Console
from emporium.client._transports.tls import handshake, verifying_context
from emporium.local.errors import LocalError

_LOOPBACK: Final = "127.0.0.1"
_START_S: Final = 15.0
_SEARCH_S: Final = 20.0
_PROBE_S: Final = 5.0
_FRESH_S: Final = 0.5
"""How long the result of a probe or of a failed search for a pod is reused."""
_POLL_S: Final = 0.02
_UNTIL_INPUT_ENDS: Final = 'exec 3<&0 </dev/null; (read -r _ <&3; kill -s KILL 0) & exec "$@"'
"""A shell script that runs a program, and kills its process group when standard input closes. This
stops kubectl even if the `emporium` command is killed with SIGKILL."""


@dataclass(frozen=True, slots=True)
class _Upstream:
    """A local port that kubectl forwards to a pod. With `tls`, the pod's certificate must match
    `host`."""

    pod: str
    port: int
    tls: ssl.SSLContext | None
    host: str | None

    def probe(self) -> None:
        """Check that the pod responds, with any status. Raises LocalError."""
        probe = http.client.HTTPConnection(_LOOPBACK, self.port, timeout=_PROBE_S)
        try:
            with contextlib.closing(probe), handshake():
                probe.connect()
                if self.tls:
                    probe.sock = self.tls.wrap_socket(probe.sock, server_hostname=self.host)
                probe.request("GET", "/v1/access")
                probe.getresponse().read()
        except (OSError, http.client.HTTPException) as error:
            raise LocalError(str(error)) from None

    async def relay(self, client: socket.socket) -> None:
        """Copy data between `client` and the pod until either side closes. Raises OSError."""
        responses, to_pod = await asyncio.open_connection(
            _LOOPBACK, self.port, ssl=self.tls, server_hostname=self.host
        )
        requests, to_client = await asyncio.open_connection(sock=client)
        await asyncio.gather(_copy(requests, to_pod), _copy(responses, to_client))


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.suppress(OSError), contextlib.closing(writer):
        while data := await reader.read(1 << 16):
            writer.write(data)
            await writer.drain()
    with contextlib.suppress(OSError):
        await writer.wait_closed()


class Tunnel(socketserver.ThreadingTCPServer):
    """Forwards connections to any pod of a role, or only to the pod named `only`."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, release: Pods, role: str, ca_file: str, only: str = "") -> None:
        super().__init__((_LOOPBACK, 0), socketserver.BaseRequestHandler)
        self.url = f"http://{_LOOPBACK}:{self.server_address[1]}"
        self._release, self._role, self._ca_file, self._only = release, role, ca_file, only
        self._lock, self._forwarder = threading.Lock(), contextlib.ExitStack()
        self._upstream: _Upstream | None = None
        self._fresh_until, self._lost, self._reported, self._closed = 0.0, "", "", False
        threading.Thread(target=self.serve_forever, args=(_POLL_S,), daemon=True).start()

    def close(self) -> None:
        """Stop listening and forwarding."""
        self._closed = True
        self.shutdown()
        self.server_close()
        self._forwarder.close()

    def connect(self, pods: list[Pod]) -> str:
        """Forward to the first pod that responds, and return its name. Raises LocalError."""
        failures, hint = [], pods_hint(self._release)
        by_name = {pod["metadata"]["name"]: pod for pod in pods}
        for name in sorted(by_name, key=lambda name: name == self._lost):
            if self._only in ("", name) and not self._closed:
                try:
                    self._upstream = self._forward(by_name[name])
                except LocalError as error:
                    self._forwarder.close()
                    failures.append(f"{name}: {error}")
                    hint = error.hint or hint
                else:
                    self._fresh_until = time.monotonic() + _FRESH_S
                    return self._upstream.pod
        reasons = "; ".join(failures) or f"{self._only} is not running"
        raise LocalError(f"cannot reach {name_of(self._release)}: {reasons}", hint)

    def _forward(self, pod: Pod) -> _Upstream:
        """Start forwarding to a pod. The plain HTTP port is preferred, because Kubernetes already
        encrypts the traffic to the pod's node, and HTTPS needs permission to read the CA."""
        name = pod["metadata"]["name"]
        container = next(each for each in pod["spec"]["containers"] if each["name"] == self._role)
        ports = {each.get("name"): each["containerPort"] for each in container["ports"]}
        tls = host = None
        if self._ca_file or "public" not in ports:
            if "https" not in ports:
                raise LocalError("it has no HTTPS port", "omit --ca-file")
            own = self._ca_file
            tls = verifying_context(own) if own else trust_of(self._release, pod)
            # Verify the certificate against the host name by which the store's processes reach this
            # role. The certificate is not guaranteed to list any other name.
            settings = {each["name"]: each.get("value", "") for each in container["env"]}
            host = settings[f"EMPORIUM_{self._role.upper()}"].partition(":")[0]
        forward = _port_forward(self._release, name, ports["https" if tls else "public"])
        upstream = _Upstream(name, self._forwarder.enter_context(forward), tls, host)
        upstream.probe()
        return upstream

    def finish_request(self, request: object, _client_address: object) -> None:
        """Relay one connection, in its own thread."""
        began = time.monotonic()
        with self._lock:
            if time.monotonic() > self._fresh_until:
                self._check()
                self._fresh_until = time.monotonic() + _FRESH_S
            upstream = self._upstream
        # Drop the connection if finding a pod took `_PROBE_S` or longer. The client may have timed
        # out by then, and a write that it has abandoned must not reach the store later.
        if upstream and time.monotonic() - began < _PROBE_S and isinstance(request, socket.socket):
            request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with contextlib.suppress(OSError):
                asyncio.run(upstream.relay(request))

    def _check(self) -> None:
        """Probe the current pod. If it does not respond, reconnect to any suitable pod."""
        if self._upstream:
            with contextlib.suppress(LocalError):
                self._upstream.probe()
                return
            self._lost, self._upstream = self._upstream.pod, None
            self._forwarder.close()
        try:
            pods = running_pods(self._release, self._role, _SEARCH_S)
            news = f"Reconnected through {self.connect(pods)}."
        except LocalError as error:
            news = f"warning: {error}"
        if self._closed:
            self._forwarder.close()
        elif news != self._reported:
            self._reported = news
            Console(sys.stderr).line(news, "yellow")


@contextlib.contextmanager
def _port_forward(release: Pods, pod: str, port: int) -> Iterator[int]:
    """Run `kubectl port-forward`, and yield its local port. Raises LocalError."""
    command = release.command("port-forward", f"--address={_LOOPBACK}", f"pod/{pod}", f":{port}")
    with (
        tempfile.TemporaryFile() as output,  # kubectl would block on a pipe that nobody reads
        subprocess.Popen(
            ["/bin/sh", "-c", _UNTIL_INPUT_ENDS, "sh", *command],
            stdin=subprocess.PIPE,
            stdout=output,
            stderr=output,
            start_new_session=True,
        ) as process,
    ):
        deadline = time.monotonic() + _START_S
        while True:
            over = process.poll() is not None or time.monotonic() > deadline
            written = os.pread(output.fileno(), 1 << 16, 0)
            if found := re.search(rb"Forwarding from \S+:(\d+) ", written):
                break
            if over:
                reason = Messages().reason(written) or f"no response within {_START_S:g} s"
                raise LocalError(f"kubectl port-forward: {reason}")
            time.sleep(_POLL_S)
        yield int(found[1])
