"""Grading runs real submissions in turn, and none affects the next."""

import json
import socket
import sys
from pathlib import Path

import pytest

from emporium.cli.main import main
from emporium.local.ports import free_base, is_free

pytestmark = pytest.mark.local

STORE = """\
import http.server, pathlib, sys
data = pathlib.Path(sys.argv[2])
inherited = data.exists()
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        stock = int(data.read_text()) if data.exists() else 100
        if self.path == "/buy/1":
            data.write_text(str(stock - 1))
        self.send_response(200 if self.path.endswith("/1") or inherited else 404)
        self.end_headers()
        self.wfile.write(b'{"success": true, "stock": %d}' % stock)
http.server.HTTPServer.allow_reuse_address = "no-reuse" not in sys.argv
http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
"""
"""Passes the API check, unless it starts with the data of an earlier run."""


@pytest.fixture
def port(tmp_path, monkeypatch):
    """The first of the three ports that all submissions use."""
    monkeypatch.chdir(tmp_path)
    Path("rules.toml").write_text('edition = "bookstore"\nlab = "microservices"\nitems = [1]')
    return free_base("127.0.0.1", range(3))


def submit(name, port, arguments="stock", setup=""):
    """Write a submission."""
    text = f'url = "http://127.0.0.1:{port}"\nstale_seconds = 9\nsetup = "{setup}"\n'
    for number, role in enumerate(("frontend", "catalog", "order"), port):
        text += f'[[process]]\nname = "{role}"\nrole = "{role}"\nport = {number}\n'
        text += f'command = "{sys.executable} store.py {number} {arguments}"\n'
    Path(name).mkdir()
    Path(name, "lab.toml").write_text(text)
    Path(name, "store.py").write_text(STORE)
    return name


def grade(*arguments):
    """The exit status and the rows."""
    status = main(["check-lab", *arguments, "--rules=rules.toml", "--checks=api", "--output=out"])
    return status, json.loads(Path("out/summary.json").read_text())["submissions"]


@pytest.mark.full
def test_each_run_starts_with_the_submitted_files(port):
    """The submission stays unchanged."""
    status, (row,) = grade(submit("a", port), "--repeat=2")
    assert (status, len(row["runs"]), row["ignored"]) == (0, 2, ["stale_seconds"])
    assert not Path("a/stock").exists()


@pytest.mark.full
def test_inherited_data_is_no_violation(port):
    """A copy cannot reset a file at an absolute path."""
    status, (row,) = grade(submit("a", port, Path.cwd() / "stock"), "--repeat=2")
    assert status == 2 and "setup" in row["reason"]


@pytest.mark.full
def test_a_hanging_submission_leaves_no_daemon_on_a_port(port):
    """This daemon has left its parent, its group and its environment."""
    setup = f"(env -i setsid {sys.executable} store.py {port} x >log 2>&1 &); sleep 999"
    _, rows = grade(submit("a", port, setup=setup), submit("b", port), "--time-limit=15")
    assert [each["verdict"] for each in rows] == ["not checked", "passed"]
    assert is_free("127.0.0.1", port)


def test_a_port_of_another_program_is_no_violation(port):
    """The row names the port."""
    with socket.create_server(("127.0.0.1", port)):
        status, (row,) = grade(submit("a", port))
    assert status == 2 and str(port) in row["reason"]


@pytest.mark.full
def test_closed_connections_of_one_submission_do_not_block_the_next(port):
    """Only a server with SO_REUSEADDR can listen there at once."""
    assert grade(submit("a", port), submit("b", port, "stock no-reuse"))[0] == 0
