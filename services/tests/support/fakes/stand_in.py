"""A stand-in for a role: a master and a worker process in one group, as gunicorn has them. They
listen on the role's ports and report a healthy role at the health port.

Its role comes from the environment, as for a real one. An argument `deaf` makes it ignore SIGTERM,
`broken` makes it exit at once with a message.
"""

import json
import os
import signal
import sys
import threading
import time
from socketserver import StreamRequestHandler, ThreadingTCPServer
from types import FrameType

ROLE, ID = os.environ["EMPORIUM_ROLE"], int(os.environ["EMPORIUM_ID"])


def _answer(path: str) -> object:
    if path == "/status":
        return {
            "role": ROLE,
            "id": ID,
            "epoch": 1,
            "leading": ID == 0,
            "voter": True,
            "caught_up": True,
            "serving": True,
            "commit": 7,
            "applied": 7 - ID,
            "incarnation": "a",
            "group": "g",
        }
    if path == "/v1/cluster":
        return {"replicas": [{"role": role, "leading": True} for role in ("catalog", "order")]}
    return {"items": [{"item": "1"}]}


class _Handler(StreamRequestHandler):
    """Minimal HTTP: importing http.server would take most of this program's time."""

    def handle(self) -> None:
        request = self.rfile.readline().decode().split()
        while self.rfile.readline().strip():
            pass
        if request:
            body = json.dumps(_answer(request[1])).encode()
            self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))


class _Server(ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True


def _work() -> None:
    host, port = os.environ["EMPORIUM_HOST"], int(os.environ["EMPORIUM_PORT"])
    data = os.environ.get("EMPORIUM_DATA_DIR")
    if data:
        os.close(os.open(f"{data}/journal", os.O_CREAT, 0o600))
    servers = [_Server((host, port + offset), _Handler) for offset in (0, 1000, 2000)]
    sys.stdout.write(f"{ROLE}-{ID} listens\n")
    sys.stdout.flush()
    for server in servers:
        threading.Thread(target=server.serve_forever, daemon=True).start()
    while True:
        time.sleep(0.5)


def main() -> None:
    """Fork the worker and wait for it."""
    if "broken" in sys.argv:
        sys.stdout.write("nothing works here\n")
        sys.exit(4)
    if "deaf" in sys.argv:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
    # The worker may answer before the master handles SIGTERM: block the signal until then.
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    worker = os.fork()
    if worker == 0:
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGTERM})
        _work()

    def stop(_number: int, _frame: FrameType | None) -> None:
        os.kill(worker, signal.SIGKILL)
        sys.exit(0)

    if "deaf" not in sys.argv:
        signal.signal(signal.SIGTERM, stop)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGTERM})
    os.waitpid(worker, 0)


if __name__ == "__main__":
    main()
