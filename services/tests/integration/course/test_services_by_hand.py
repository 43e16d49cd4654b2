"""Every role as a command of its own, as docs/teaching/presets.md starts a small store."""

import json
import os
import re
import signal
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

import pytest
import requests

from emporium.cli import main as cli
from emporium.local import ports
from emporium.local.layout import Endpoint, default_endpoints, port_offsets
from tests.support.processes.up_process import SERVICES
from tests.support.repository import ROOT
from tests.support.waiting import eventually

COUNTS = {"frontend": 1, "catalog": 1, "order": 3}
PORT = 8001
"""Of the frontend of 004."""


def documented(part: str) -> str:
    """The commands in a part of the document."""
    text = (ROOT / "docs/teaching/presets.md").read_text(encoding="utf-8")
    found = re.search(rf"<!-- {part} -->\n```sh\n(.*?)```", text, re.DOTALL)
    assert found is not None
    return found[1]


def addresses(endpoints: Sequence[Endpoint]) -> dict[str, str]:
    """The environment that puts the processes elsewhere."""
    return {
        f"EMPORIUM_{role.upper()}": ",".join(e.address for e in endpoints if e.role == role)
        for role in COUNTS
    }


def check_data(data: Path, target: Path) -> None:
    """`verify` passes, and `export` gives the files that the replicas write by themselves."""
    files = {
        target / "catalog0/toys_db.csv": data / "catalog-0/csv/toys_db.csv",
        target / "order2/orders.csv": data / "third-order/csv/orders.csv",
    }

    def equal() -> bool:
        assert cli.main(["export", str(target), "--data", str(data)]) == 0
        return all(exported.read_bytes() == own.read_bytes() for exported, own in files.items())

    eventually(equal, "the CSV files are up to date", timeout_s=30)
    assert ",Bird,1," in (target / "order2/orders.csv").read_text()
    assert cli.main(["verify", "--data", str(data)]) == 0


@pytest.mark.full
def test_the_documented_commands_make_a_store(tmp_path: Path) -> None:
    """They are run as they stand there, on other ports. The store sells what 004 does, its order
    replica with the greatest id leads, and it keeps its data where they say."""
    program = tmp_path / "bin" / "emporium"
    program.parent.mkdir()
    program.write_text(f'#!/bin/sh\nexec {sys.executable} -m emporium "$@"\n')
    program.chmod(0o755)
    base = ports.free_base("127.0.0.1", port_offsets(COUNTS))
    inherited = {k: v for k, v in os.environ.items() if not k.startswith("EMPORIUM_")}
    path = f"{program.parent}{os.pathsep}{os.environ['PATH']}"
    endpoints = default_endpoints(COUNTS, base=base)
    environment = inherited | {"PATH": path, "PYTHONPATH": str(SERVICES)} | addresses(endpoints)
    with (tmp_path / "log").open("wb") as log:
        shell = subprocess.Popen(
            ["/bin/sh", "-c", documented("by hand")],
            cwd=tmp_path,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )

    shop = endpoints[0].url

    def sells() -> bool:
        try:
            toy = {"name": "Bird", "quantity": "1"}  # which no other design has
            answer = requests.post(f"{shop}/orders", data=toy, timeout=10)
        except requests.RequestException:  # the port may listen before its worker answers
            return False
        return answer.ok and answer.text.isdigit()

    try:
        eventually(sells, "the store sells", every_s=0.1)
        eventually(
            lambda: requests.get(f"{shop}/leader", timeout=10).json() == {"leader": 2},
            "the frontend has picked the greatest id",
        )
        client = documented("its client").replace(str(PORT), str(base)).strip()
        command = ["/bin/sh", "-c", f"{client} --json report.json"]
        subprocess.run(command, env=environment, cwd=tmp_path, check=True)
        assert json.loads((tmp_path / "report.json").read_text())["noticed"] == {}
        folders = {path.name for path in (tmp_path / "data").iterdir()}
        assert folders == {"catalog-0", "order-0", "order-1", "third-order"}
        check_data(tmp_path / "data", tmp_path / "running")
    finally:
        os.killpg(shell.pid, signal.SIGTERM)
        eventually(
            lambda: all(ports.is_free(endpoint.host, endpoint.port) for endpoint in endpoints),
            "every process has ended",
            timeout_s=30,
        )
        shell.wait(10)
    check_data(tmp_path / "data", tmp_path / "stopped")
