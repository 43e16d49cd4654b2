"""`emporium up --like 002|003|004` with a program that was written after the design's document."""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from emporium.editions import designs, find_edition
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from tests.support.processes.up_process import Up, config_text
from tests.support.sampling import sampled

PROGRAMS = Path(__file__).parents[1] / "programs"
pytestmark = pytest.mark.local


@contextmanager
def store_like(design: str, tmp_path: Path) -> Iterator[str]:
    """The frontend's address of a store like the design, with one process for each role."""
    processes = find_edition(designs()[design], design).processes
    roles = [process.role for process in processes]
    config = tmp_path / "config"
    config.write_text(config_text(dict.fromkeys(roles, 1)))
    folder = StoreFolder(tmp_path / "data")
    up = Up("--like", design, "--data", str(folder.root), "--config", str(config))
    try:
        up.ready()
        yield Launcher.running(folder).plan.endpoint("frontend-0").address
    finally:
        left = Launcher.recorded(folder)
        up.close(list(left.keys().values()) if left else [])


@pytest.mark.full
@pytest.mark.parametrize(
    ("design", "program", "words"),
    sampled(
        [
            ("002", "bazaar_002.py", ()),
            ("003", "toys_003.py", ("{host}", "{port}")),
            ("004", "toys_004.py", ("-p", "0.7", "-n", "50", "-i", "{host}:{port}")),
        ]
    ),
)
def test_a_program_of_the_design_finds_its_orders_right(
    design: str, program: str, words: tuple[str, ...], tmp_path: Path
) -> None:
    """It trades, and reads each of its orders again."""
    with store_like(design, tmp_path) as address:
        host, _, port = address.partition(":")
        command = [sys.executable, str(PROGRAMS / program)]
        command += [word.format(host=host, port=port) for word in words]
        environment = os.environ | {"FRONT": f"http://{address}", "p": "0.8"}
        done = subprocess.run(
            command, env=environment, capture_output=True, text=True, timeout=120, check=False
        )
    assert done.returncode == 0, done.stderr
    found = re.fullmatch(r"(\d+) orders, 0 wrong\n", done.stdout)
    assert found is not None, done.stdout
    assert int(found.group(1)) >= 10
