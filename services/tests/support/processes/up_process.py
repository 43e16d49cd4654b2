"""`emporium up` as a process of its own, for tests that observe it from outside."""

import contextlib
import os
import signal
import subprocess
import sys
import threading
from pathlib import Path

import psutil

from emporium.local import ports, processes
from emporium.local.layout import default_endpoints, port_offsets
from emporium.local.processes import ProcessKey
from tests.support.waiting import eventually

SERVICES = Path(__file__).parents[3]
STAND_IN = Path(__file__).parents[1] / "fakes/stand_in.py"
HOST = "127.0.0.1"
READY_S = 60.0
READY = "Ctrl-C or `emporium down"

WITH_STAND_IN = f"""
import sys
from emporium.cli import main as cli
from emporium.local import launcher
launcher.SERVE = (sys.executable, "-S", {str(STAND_IN)!r}, *{{words!r}})
sys.exit(cli.main())
"""


def config_text(counts: dict[str, int]) -> str:
    """A config file for a store on free ports."""
    base = ports.free_base(HOST, port_offsets(counts))
    endpoints = default_endpoints(counts, HOST, base)
    return "".join(f"{endpoint.role},{endpoint.address}\n" for endpoint in endpoints)


def run_apart(*words: str, timeout_s: float = READY_S, code: int = 0) -> str:
    """Run one command as a process of its own, which must end with this code. Returns its output,
    or its errors for another code than 0."""
    done = subprocess.run(
        [sys.executable, "-m", "emporium", *words],
        capture_output=True,
        text=True,
        env=os.environ | {"PYTHONPATH": str(SERVICES)},
        timeout=timeout_s,
        check=False,
    )
    assert done.returncode == code, done.stdout + done.stderr
    return done.stderr if code else done.stdout


def in_one_line(text: str) -> bool:
    """Whether the output is one error line, perhaps with a hint."""
    lines = text.splitlines()
    return bool(lines) and lines[0].startswith("emporium: ") and len(lines) <= 2


def processes_in(folder: Path) -> list[int]:
    """The processes whose working folder is `folder`."""
    return [each.pid for each in psutil.process_iter(["cwd"]) if each.info["cwd"] == str(folder)]


class Up:
    """A running `emporium up`. Without `stand_in` it runs the real roles; `through` is a command
    that starts it."""

    def __init__(
        self,
        *words: str,
        stand_in: tuple[str, ...] | None = None,
        through: tuple[str, ...] = (),
    ) -> None:
        """Start it with these words after `up`."""
        program = ["-m", "emporium"]
        if stand_in is not None:
            program = ["-c", WITH_STAND_IN.format(words=stand_in)]
        self.lines: list[str] = []
        self.process = subprocess.Popen(
            [*through, sys.executable, *program, "up", *words],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            env=os.environ | {"PYTHONPATH": str(SERVICES)},
            start_new_session=True,
        )
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))

    @property
    def text(self) -> str:
        """The output so far."""
        return "\n".join(self.lines)

    def prints(self, words: str, timeout_s: float = READY_S) -> None:
        """Wait until the output has these words. Fails early when the process has ended."""
        eventually(
            lambda: words in self.text or not self._reader.is_alive(), words, timeout_s=timeout_s
        )
        assert words in self.text, self.text

    @contextlib.contextmanager
    def reports(self, name: str):
        """After the block, wait for a new line about the process `name`."""
        known = len(self.lines)
        yield
        eventually(lambda: any(name in line for line in self.lines[known:]), f"a line on {name}")

    def ready(self) -> Up:
        """Wait until the store answers."""
        self.prints(READY)
        return self

    def ends(self, timeout_s: float = 30.0) -> int:
        """Wait for its end. Returns the exit code."""
        code = self.process.wait(timeout_s)
        self._reader.join(timeout_s)
        return code

    def signal(self, number: signal.Signals) -> None:
        """Signal `up` alone."""
        self.process.send_signal(number)

    def stop(self) -> int:
        """Stop the replicas gracefully, but kill the frontends to skip their 3 s drain period.
        Returns the exit code."""
        children = psutil.Process(self.process.pid).children(recursive=True)
        self.process.terminate()
        for child in children:
            with contextlib.suppress(psutil.Error, OSError):
                if " ".join(child.cmdline()).rstrip().endswith(" frontend"):
                    os.killpg(child.pid, signal.SIGKILL)
        return self.ends()

    def close(self, keys: list[ProcessKey]) -> None:
        """Stop `up` and all its processes."""
        if self.process.poll() is None:
            try:
                self.stop()
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait(5.0)
        self._reader.join(5.0)
        assert self.process.stdout is not None
        self.process.stdout.close()
        for key in keys:
            processes.signal_group(key, signal.SIGKILL)
