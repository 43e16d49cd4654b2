"""Commands run by a user without a home directory, permissions or privileged ports."""

import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.processes import other_user
from tests.support.processes.up_process import SERVICES, config_text, in_one_line

COUNTS = {"frontend": 1, "catalog": 1, "order": 1}
NOBODY = 54_321
pytestmark = [
    pytest.mark.other_user,
    pytest.mark.skipif(os.geteuid() != 0 or sys.platform != "linux", reason="needs root on Linux"),
]


@pytest.fixture(scope="module")
def apart():
    """Runs a command as another user, without a passwd entry and HOME. It uses a copy of the
    package, whose data files that user can read wherever the checkout is."""
    with tempfile.TemporaryDirectory() as copy:
        shutil.copytree(SERVICES / "emporium", f"{copy}/emporium")
        subprocess.run(["chmod", "-R", "a+rX", copy], check=True)
        yield lambda *words, **environment: subprocess.run(
            [sys.executable, "-P", other_user.__file__, str(NOBODY), *map(str, words)],
            env={"PATH": os.environ["PATH"], "PYTHONPATH": copy, **environment},
            cwd="/",
            capture_output=True,
            text=True,
            check=False,
            timeout=60,
        )


@pytest.fixture
def reachable() -> Iterator[Path]:
    """A folder that other users can reach.

    It isn't below `tmp_path`, whose parents are shared with tests that run at the same time: this
    test can't change their modes.
    """
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name).resolve()
        folder.chmod(0o711)
        yield folder


@pytest.mark.full
def test_a_user_without_passwd_entry_needs_a_folder(apart, reachable: Path) -> None:
    """The commands work with --data or XDG_STATE_HOME; without one the error names both."""
    done = apart("status", "--data", reachable / "data")
    assert (done.returncode, done.stdout) == (1, "")
    assert str(reachable / "data") in done.stderr
    assert in_one_line(done.stderr)
    assert apart("up", "--help").returncode == 0
    done = apart("status")
    assert done.returncode == 1
    assert in_one_line(done.stderr)
    assert str(NOBODY) in done.stderr
    assert "--data DIR" in done.stderr
    done = apart("status", XDG_STATE_HOME=str(reachable))
    assert str(reachable / "emporium") in done.stderr


@pytest.mark.full
@pytest.mark.parametrize("mode", [0o700, 0o755, 0o777])
def test_the_folder_of_another_user_is_refused(apart, reachable: Path, mode: int) -> None:
    """`up` refuses it, whether it is readable or not, and changes nothing."""
    root = reachable / "theirs"
    root.mkdir()
    root.chmod(mode)
    config = reachable / "config"
    config.write_text(config_text(COUNTS))
    config.chmod(0o644)
    for words in (("up", "--config", config), ("verify",), ("backup", "x"), ("status",)):
        done = apart(*words, "--data", root)
        assert done.returncode == 1
        assert in_one_line(done.stderr), done.stderr
        if mode == 0o700 or words[0] == "up":
            assert {"0", str(NOBODY)} <= set(done.stderr.replace(";", " ").split())
    assert list(root.iterdir()) == []


@pytest.mark.full
def test_a_folder_that_cant_be_made_is_an_error(apart, reachable: Path) -> None:
    """The parent belongs to another user; the error has the system's reason."""
    config = reachable / "config"
    config.write_text(config_text(COUNTS))
    config.chmod(0o644)
    done = apart("up", "--config", config, "--data", reachable / "new" / "store")
    assert done.returncode == 1
    assert in_one_line(done.stderr)
    assert "Permission denied" in done.stderr


def test_a_privileged_port_is_an_error(apart, reachable: Path) -> None:
    """The error says that the port is privileged, not that it is taken."""
    config = reachable / "config"
    config.write_text(config_text(COUNTS).replace("frontend,", "frontend,", 1))
    lines = config.read_text().splitlines()
    lines = ["frontend,127.0.0.1:81" if line.startswith("frontend") else line for line in lines]
    config.write_text("\n".join(lines))
    config.chmod(0o644)
    mine = reachable / "mine"
    mine.mkdir()
    os.chown(mine, NOBODY, NOBODY)
    if Path("/proc/sys/net/ipv4/ip_unprivileged_port_start").read_text().strip() == "0":
        pytest.skip("no port is privileged here")
    done = apart("up", "--config", config, "--data", mine / "store")
    assert done.returncode == 1
    assert {"81", "(frontend-0)", str(NOBODY)} <= set(done.stderr.split())
    assert list(mine.iterdir()) == []
