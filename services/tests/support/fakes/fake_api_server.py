"""The part of Kubernetes' API server that a backup uses, over TLS: StatefulSets, and programs that
run in pods. A pod is a folder with the data of a replica."""

import base64
import hashlib
import json
import os
import ssl
import struct
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

TOKEN = "the token of an account"
GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
"""Of every WebSocket (RFC 6455)."""
OUTPUT, ERRORS, END = 1, 2, 3
PIECE = 40_000


class ApiServer(ThreadingHTTPServer):
    """`objects` by their paths, `volumes` by the pods' names."""

    daemon_threads = True

    def __init__(self, objects: dict[str, Any], volumes: Path) -> None:
        """On a free port of 127.0.0.1."""
        super().__init__(("127.0.0.1", 0), _Handler)
        self.objects = objects
        self.volumes = volumes


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: ApiServer

    def do_GET(self) -> None:
        """An object, or the output of a program."""
        url = urlsplit(self.path)
        if self.headers["Authorization"] != f"Bearer {TOKEN}":
            self._answer(401, {})
        elif url.path.endswith("/exec"):
            self._execute(url.path.split("/")[-2], parse_qs(url.query)["command"])
        elif url.path in self.server.objects:
            self._answer(200, self.server.objects[url.path])
        else:
            self._answer(404, {})

    def _answer(self, status: int, found: Any) -> None:
        body = json.dumps(found).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def _execute(self, pod: str, command: list[str]) -> None:
        volume = self.server.volumes / pod
        if not volume.is_dir():
            self._answer(404, {})
            return
        key = f"{self.headers['Sec-WebSocket-Key']}{GUID}".encode()
        self.send_response(101)
        self.send_header("Upgrade", "websocket")
        self.send_header("Connection", "Upgrade")
        accepted = base64.b64encode(hashlib.sha1(key).digest()).decode()  # noqa: S324 - as in the RFC
        self.send_header("Sec-WebSocket-Accept", accepted)
        self.send_header("Sec-WebSocket-Protocol", self.headers["Sec-WebSocket-Protocol"])
        self.end_headers()
        self._send(OUTPUT, b"")  # as a kubelet does
        environment = {**os.environ, "EMPORIUM_DATA_DIR": str(volume)}
        done = subprocess.run(
            [sys.executable, *command[1:]], env=environment, capture_output=True, check=False
        )
        for start in range(0, len(done.stdout), PIECE):
            self._send(OUTPUT, done.stdout[start : start + PIECE])
        self._send(ERRORS, done.stderr)
        status = "Failure" if done.returncode else "Success"
        self._send(END, json.dumps({"status": status}).encode())
        self.close_connection = True

    def _send(self, channel: int, data: bytes) -> None:
        """One binary message."""
        length = len(data) + 1
        head = struct.pack(">BBH", 0x82, 126, length)
        self.wfile.write(head + bytes([channel]) + data)

    def log_message(self, *_: object) -> None:
        """Say nothing."""


@contextmanager
def serving(
    objects: dict[str, Any], volumes: Path, certificate: Path, key: Path
) -> Iterator[tuple[str, int]]:
    """The address of a server that runs meanwhile."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    with ApiServer(objects, volumes) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        thread = threading.Thread(target=server.serve_forever, daemon=True)
        thread.start()
        try:
            yield "127.0.0.1", server.server_address[1]
        finally:
            server.shutdown()
            thread.join()
