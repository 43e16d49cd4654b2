"""How every role is served: one worker, a graceful shutdown, limits, and no life after death."""

import http.client
import json
import os
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import pytest

from emporium.core.ops.config.settings import read
from emporium.core.ops.errors import SettingsError
from emporium.http import serve
from emporium.local import ports, processes
from tests.support.fakes import stub_role
from tests.support.sampling import sampled
from tests.support.waiting import eventually

SERVICES = Path(__file__).parents[3]


class Served:
    """A stub role as a process."""

    def __init__(
        self,
        folder: Path,
        role: str,
        through: tuple[str, ...] = (),
        module: str = stub_role.__name__,
        **environ: str,
    ) -> None:
        """Started, `through` another command; perhaps not yet answering."""
        self.port = ports.free_base("127.0.0.1", [0])
        self.log = folder / "log"
        self.home = folder
        addresses = ",".join(f"127.0.0.1:{self.port + n}" for n in range(3))
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                [*through, sys.executable, "-m", module, role],
                env={
                    "PATH": os.environ["PATH"],
                    "PYTHONPATH": str(SERVICES),
                    "HOME": str(folder),
                    "EMPORIUM_DATA_DIR": str(folder),
                    "EMPORIUM_CATALOG": addresses,
                    "EMPORIUM_FRONTEND": f"127.0.0.1:{self.port}",
                    "EMPORIUM_THREADS": "4",
                    **environ,
                },
                stdout=log,
                stderr=log,
                cwd=folder,
                start_new_session=True,
            )

    def connect(self) -> http.client.HTTPConnection:
        """A connection that isn't used yet."""
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=10)

    def get(self, path: str) -> str:
        """The body of one GET over its own connection; empty when nobody answers."""
        with closing(self.connect()) as connection:
            try:
                connection.request("GET", path)
                return connection.getresponse().read().decode()
            except OSError:
                return ""

    def worker(self) -> int:
        """The worker's process id, once it answers."""
        return int(eventually(lambda: self.get("/pid"), "an answer"))

    def wait(self) -> int:
        """The master's exit code."""
        return self.process.wait(timeout=20)

    def logged(self, text: str) -> bool:
        """Whether the log has the text."""
        return text in self.log.read_text()


@contextmanager
def served(
    folder: Path,
    role: str,
    through: tuple[str, ...] = (),
    module: str = stub_role.__name__,
    **environ: str,
) -> Iterator[Served]:
    """A stub role that is gone afterwards; or a real one, with the module of all."""
    role_process = Served(folder, role, through, module, **environ)
    try:
        yield role_process
    finally:
        if role_process.process.poll() is None:
            os.killpg(role_process.process.pid, signal.SIGKILL)
            role_process.process.wait()


@pytest.fixture(scope="module")
def replica(tmp_path_factory):
    """A stub role for the tests that do not change its state."""
    with served(tmp_path_factory.mktemp("role"), "catalog", STUB_ARRIVAL_MS="60000") as role:
        role.worker()
        yield role


def alive(pid: int) -> bool:
    """Whether a process runs: a zombie doesn't."""
    try:
        return processes.runs(processes.key_of(pid))
    except ProcessLookupError:
        return False


def test_what_never_reaches_the_app_is_refused_in_the_editions_form(tmp_path: Path) -> None:
    """Outside of `/v1`, as the edition's document promises."""
    requests = {
        413: ("POST", "orders", {"Content-Length": "2000000"}),
        414: ("GET", f"products/{'x' * 5_000}", {}),
        431: ("GET", "products/Tux", {"X-Long": "x" * 17_000}),
    }
    with served(
        tmp_path,
        "frontend",
        module=serve.__name__,
        EMPORIUM_EDITION="toys",
        EMPORIUM_ORDER="127.0.0.1:9",
    ) as frontend:
        eventually(lambda: frontend.get("/v1/openapi.json"), "an answer")

        def told(method: str, path: str, headers: dict[str, str]) -> tuple[int, Any]:
            with closing(frontend.connect()) as connection:
                connection.request(method, path, headers=headers)
                answer = connection.getresponse()
                return answer.status, json.loads(answer.read())

        for status, (method, path, headers) in requests.items():
            code, content = told(method, f"/{path}", headers)
            assert (code, content["error"]["code"]) == (status, status)
            code, content = told(method, f"/v1/{path}", headers)
            assert (code, content["status"]) == (status, status)


def test_sigterm_transfers_the_leadership_while_the_replica_still_answers(tmp_path: Path) -> None:
    """Leaving and unready, but open, until the leadership transfer is done; then it stops in
    order."""
    with served(tmp_path, "catalog") as replica:
        replica.worker()
        assert replica.get("/shutting-down") == "False"
        replica.process.terminate()
        eventually(lambda: replica.get("/shutting-down") == "True", "leaving, and answering")
        assert replica.process.poll() is None
        replica.get("/transfer")
        assert replica.wait() == 0
        lines = replica.log.read_text()
        said = ["leadership transfer begins", "leadership transfer ends", "everything is closed"]
        assert [lines.count(text) for text in said] == [1, 1, 1]
        assert sorted(said, key=lines.index) == said


@pytest.mark.full
def test_a_frontend_stays_open_for_a_while_after_sigterm(tmp_path: Path) -> None:
    """Clients that don't know yet are answered."""
    with served(tmp_path, "frontend", STUB_DRAIN_MS="4000") as frontend:
        frontend.worker()
        frontend.get("/transfer")
        frontend.process.terminate()
        eventually(lambda: frontend.logged("leadership transfer ends"), "the graceful shutdown")
        assert frontend.get("/shutting-down") == "True"
        assert frontend.wait() == 0


@pytest.mark.full
def test_a_frontend_without_replicas_stops_at_once(tmp_path: Path) -> None:
    """It answers a waiting request with 503, and waits for neither its deadline nor the drain."""
    (tmp_path / "long_drain.py").write_text(
        "import os, sys\n"
        "from emporium.http import serve\n"
        "serve.FrontendAsgiWorker.drain_ms = 600_000\n"
        "serve.GRACE_S = 600\n"
        "sys.exit(serve.main(sys.argv[1:], os.environ))\n"
    )
    unused = f"127.0.0.1:{ports.free_base('127.0.0.1', [0, 1_000])}"
    settings = {"EMPORIUM_REQUEST_TIMEOUT_MS": "60000", "EMPORIUM_CACHE_MODE": "off"}
    settings |= {"EMPORIUM_CATALOG": unused, "EMPORIUM_ORDER": unused}
    with (
        served(tmp_path, "frontend", module="long_drain", **settings) as frontend,
        closing(frontend.connect()) as connection,
    ):
        eventually(lambda: frontend.get("/v1/openapi.json"), "an answer")
        connection.request("GET", "/v1/items/1")
        assert frontend.get("/v1/openapi.json")  # so the request above has been accepted
        frontend.process.terminate()
        assert connection.getresponse().status == 503
        connection.close()
        assert frontend.wait() == 0


def test_sigterm_is_handled_during_the_imports(tmp_path: Path) -> None:
    """The first process of a container does not receive a signal that has no handler."""
    (tmp_path / "gunicorn.py").write_text("import signal\nprint('importing')\nsignal.pause()\n")
    with served(tmp_path, "order", module=serve.__name__, PYTHONUNBUFFERED="1") as role:
        eventually(lambda: role.logged("importing"), "the imports")
        role.process.terminate()
        assert role.wait() == 128 + signal.SIGTERM


@pytest.mark.full
def test_a_role_starts_with_garbage_collection_and_without_the_item_reader(tmp_path: Path) -> None:
    """Collection is off only during the first imports, and the large reader is loaded on demand."""
    edition = tmp_path / "garden"
    edition.mkdir()
    (edition / "openapi.yaml").write_text("paths: {}")
    (edition / "__init__.py").write_text(
        "import gc, os, sys\n"
        "from emporium.editions import OURS, find_edition\n"
        "import emporium.roles.catalog.wsgi, emporium.roles.order.wsgi\n"
        "import emporium.roles.frontend.wsgi\n"
        "list(map(find_edition, OURS))\n"
        "reader = 'emporium.editions.item_files.reader' in sys.modules\n"
        "print(f'gc={gc.isenabled()} {reader=}', flush=True)\n"
        "os._exit(1)\n"
    )
    with served(tmp_path, "catalog", module=serve.__name__, EMPORIUM_EDITION="garden") as role:
        role.wait()
        assert role.logged("gc=True reader=False")


def test_a_kept_connection_is_answered_during_the_good_bye(tmp_path: Path) -> None:
    """Keep-alive holds until the end."""
    with served(tmp_path, "catalog") as replica, closing(replica.connect()) as connection:
        pid = replica.worker()
        for path in ("/pid", "/pid"):
            connection.request("GET", path)
            assert connection.getresponse().read() == str(pid).encode()
        replica.process.terminate()
        eventually(lambda: replica.logged("leadership transfer begins"), "the graceful shutdown")
        connection.request("GET", "/transfer")
        assert connection.getresponse().status == 200
        assert replica.wait() == 0


def test_the_master_dies_with_its_worker(tmp_path: Path) -> None:
    """No silent respawn: a new worker would be a new life that nobody started."""
    with served(tmp_path, "catalog") as replica:
        pid = replica.worker()
        os.kill(pid, signal.SIGKILL)
        assert replica.wait() == 3
        assert not alive(pid)
        assert replica.get("/pid") == ""


@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere the worker notices within a second")
def test_the_worker_dies_with_its_master(tmp_path: Path) -> None:
    """A kill -9 of the process that was started kills the replica, at once."""
    with served(tmp_path, "catalog") as replica:
        pid = replica.worker()
        replica.process.kill()
        eventually(lambda: not alive(pid), "the worker's end")


def test_a_fatal_error_ends_worker_and_master_with_one_line(tmp_path: Path) -> None:
    """The exit code says that something is wrong, the line says what."""
    with served(tmp_path, "catalog") as replica:
        replica.worker()
        replica.get("/die")
        assert replica.wait() == 3
        assert replica.logged("level=error role=catalog id=0")
        assert replica.logged('message="the journal can\'t be trusted"')


@pytest.mark.parametrize("failure", sampled(["DiskFull", "DataFolderInUse", "SettingsError"]))
def test_what_cannot_be_built_ends_with_one_line_and_no_traceback(
    tmp_path: Path, failure: str
) -> None:
    """A newcomer reads what to do, not a stack."""
    with served(tmp_path, "catalog", STUB_FAILS=failure) as replica:
        assert replica.wait() == 3
        assert replica.logged("as the test wants it")
        assert not replica.logged("Traceback")


def test_a_reload_or_another_worker_is_refused(replica: Served) -> None:
    """gunicorn's signals for more workers do nothing here."""
    pid = replica.worker()
    for number in (signal.SIGHUP, signal.SIGTTIN, signal.SIGUSR2, signal.SIGTTOU):
        replica.process.send_signal(number)
    eventually(lambda: replica.log.read_text().count("reload") == 4, "four refusals")
    assert replica.worker() == pid
    assert not (replica.home / ".gunicorn").exists()  # no control socket


@pytest.mark.parametrize(
    ("lines", "status"),
    [
        (["GET /" + "x" * 5000 + " HTTP/1.1", "Host: a"], 414),
        (["GET /pid HTTP/1.1", "Host: a", "X-Long: " + "x" * 17_000], 431),
        (["GET /pid HTTP/1.1", "Host: a", *(f"X-{n}: 1" for n in range(60))], 431),
        (["nonsense"], 400),
    ],
)
def test_request_lines_and_headers_are_bounded(
    replica: Served, lines: list[str], status: int
) -> None:
    """What is longer than anybody needs is refused."""
    with socket.create_connection(("127.0.0.1", replica.port), timeout=10) as connection:
        connection.sendall("\r\n".join([*lines, "", ""]).encode())
        answer = connection.recv(2000)
        assert answer.split()[1] == str(status).encode()
        assert b"application/problem+json" in answer
        assert json.loads(answer.partition(b"\r\n\r\n")[2])["status"] == status


@pytest.mark.parametrize(
    "begun",
    [
        b"",
        b"GET /pid HTTP/1.1\r\nHost: a\r\nX-Slow: ",
        b"POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 900\r\n\r\nhalf",
        b"POST /echo HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n",
        b"POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 0000000000000000000050\r\n\r\n",
        b"POST /echo HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n40\r\n0\r\n\r\n",
    ],
    ids=["silent", "half a head", "half a body", "half a chunked body", "padded", "false end"],
)
def test_clients_that_say_half_a_request_hold_no_thread(replica: Served, begun: bytes) -> None:
    """Far more of them than there are threads, and others are answered while they wait."""
    slow = [socket.create_connection(("127.0.0.1", replica.port), 10) for _ in range(40)]
    for connection in slow:
        connection.sendall(begun)
    for _ in range(5):
        with closing(replica.connect()) as good:
            good.request("GET", "/pid")
            assert good.getresponse().status == 200
    for connection in slow:
        connection.close()


def test_a_request_that_trickles_in_is_cut_off(tmp_path: Path) -> None:
    """What has not come whole in time is closed."""
    with served(tmp_path, "catalog", STUB_ARRIVAL_MS="300") as replica:
        replica.worker()
        with socket.create_connection(("127.0.0.1", replica.port), 10) as slow:
            slow.sendall(b"GET /pid HTTP/1.1\r\nHost: a\r\nX-Slow: ")
            assert slow.recv(100) == b""


def test_a_request_in_pieces_is_put_together(replica: Served) -> None:
    """Head and body in many packets, and a client that waits to be told to go on."""
    with socket.create_connection(("127.0.0.1", replica.port), 10) as connection:
        text = b"POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n"
        for byte in text:
            connection.send(bytes([byte]))
        connection.sendall(b"Expect: 100-continue\r\n\r\n")
        assert connection.recv(25).startswith(b"HTTP/1.1 100")
        connection.sendall(b"body")
        answer = b""
        while not answer.endswith(b"body"):
            answer += connection.recv(1000)
        assert b"200 OK" in answer


def test_a_body_comes_through(replica: Served) -> None:
    """The time limit on requests with a body doesn't hurt the quick."""
    with closing(replica.connect()) as connection:
        connection.request("POST", "/echo", body=b"x" * 60_000)
        assert connection.getresponse().read() == b"x" * 60_000


def test_a_bad_setting_or_role_is_said_before_anything_starts(
    tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    """Named with what is allowed."""
    with served(tmp_path, "catalog", EMPORIUM_HEARTBEET="1") as replica:
        assert replica.wait() == 3
        assert replica.logged("EMPORIUM_HEARTBEET")
    assert serve.main(["shop"], {}) == 2
    assert serve.main(["catalog", "order"], {}) == 2
    assert "frontend|cache" in capfd.readouterr().err


def test_start_up_asserts_one_worker() -> None:
    """Two workers would be two replicas behind one port (PROTOCOL 5.2)."""
    server = serve.RoleServer(read({"EMPORIUM_DATA_DIR": "x"}, "catalog"))
    for name, value in (("workers", 2), ("max_requests", 1), ("reload", True)):
        before = getattr(server.cfg, name)
        server.cfg.set(name, value)
        with pytest.raises(SettingsError):
            serve.check(server.cfg)
        server.cfg.set(name, before)
    serve.check(server.cfg)


def test_sigint_stops_a_worker_with_an_open_request_without_a_traceback(tmp_path: Path) -> None:
    """The client's connection closes without a response."""
    with served(tmp_path, "catalog") as replica:
        replica.worker()
        with socket.create_connection(("127.0.0.1", replica.port), 10) as client:
            client.sendall(b"POST / HTTP/1.1\r\nContent-Length: 4\r\nExpect: 100-continue\r\n\r\n")
            assert client.recv(100).startswith(b"HTTP/1.1 100")
            replica.process.send_signal(signal.SIGINT)
            assert replica.wait() == 0
            assert client.recv(100) == b""
        assert not replica.logged("Traceback")
