"""Stores and the shop of `make shop` share a machine."""

import os
import re
import shutil
import socket
import subprocess
import sys
from contextlib import ExitStack, contextmanager, suppress

import pytest
import requests

from emporium.local.layout import DEFAULT_COUNTS, HOST, port_offsets
from emporium.local.ports import free_base
from tests.support.processes.ticket_shop import EXAMPLES
from tests.support.processes.up_process import Up, run_apart
from tests.support.waiting import eventually

SMALL = ("--frontend=1", "--order=1", "--cache=off")
NO_LOOKUPS = "import socket\nsocket.getfqdn = socket.gethostbyaddr = None\n"


@pytest.mark.full
def test_commands_find_a_store_on_any_port(tmp_path, run):
    """A store keeps its orders when it moves, even if another store takes its old ports."""
    old, new = (free_base(HOST, port_offsets(DEFAULT_COUNTS)) for _ in range(2))
    first, second = tmp_path / "first", tmp_path / "second"
    with ExitStack() as stack:

        def start(data, *words):
            stack.callback((up := Up(f"--data={data}", *SMALL, *words)).close, [])
            return up.ready()

        up = start(first, f"--port={old}")
        run("buy", 4, data=first)
        up.stop()
        start(second, f"--port={old}")
        assert str(old) in run("up", data=first, code=1).err
        start(first, f"--port={new}")
        run_apart("restart", "catalog-1", f"--data={first}")
        run("buy", 4, data=first)
        run("orders", 2, data=first)
        run("orders", 1, data=second, code=1)
        assert f"{HOST}:{new}" in run("status", data=first, code=None)


@contextmanager
def shop(directory):
    """Run a copy of the shop, where a reverse lookup raises an error. Yields its labelled lines."""
    shutil.copytree(EXAMPLES, directory)
    (directory / "sitecustomize.py").write_text(NO_LOOKUPS)
    env = os.environ | dict.fromkeys(("PYTHONPATH", "TMPDIR"), str(directory))
    command, log = [sys.executable, directory / "demo.py", *SMALL], directory / "log"
    with log.open("w") as out, subprocess.Popen(command, stdout=out, env=env) as process:
        try:
            eventually(lambda: process.poll() or "Ctrl-C" in log.read_text(), "the shop", 90)
            yield dict(re.findall(r"(?m)^(\w+): +(.*)", log.read_text()))
        finally:
            process.terminate()


@pytest.mark.full
def test_the_shop_runs_on_a_busy_laptop(tmp_path):
    """Its usual port is taken, and the printed commands contain paths that need quotes."""
    with ExitStack() as stack:
        with suppress(OSError):  # another program has it already
            stack.enter_context(socket.create_server((HOST, 5050)))
        printed = stack.enter_context(shop(tmp_path / "Ann's emporium (1)"))
        assert ":8000/" not in printed["Staff"]
        assert "Early bird" in requests.get(printed["Buyers"], timeout=30).text
        for name in ("Refunds", "Failover"):
            done = subprocess.run(["/bin/sh", "-ec", printed[name]], check=False)
            assert done.returncode == 0, name
