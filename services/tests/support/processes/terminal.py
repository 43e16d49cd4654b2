"""A shell with a network of its own, in which a document's commands run as they are written.

Its loopback has all ports free, also 8000, and reaches nothing outside. When the shell ends, the
kernel ends everything that it started. Linux alone has such namespaces, and not for everybody.
"""

import queue
import re
import subprocess
import sys
import threading
import time
import uuid
from pathlib import Path
from typing import Final

import pytest

ALONE: Final = (
    *("unshare", "--user", "--map-root-user", "--net"),
    *("--pid", "--fork", "--kill-child", "--mount-proc"),
)
LOOPBACK_UP: Final = """\
import fcntl, os, socket, struct, sys
up = struct.pack("16sh", b"lo", 0x41)  # IFF_UP, IFF_RUNNING
fcntl.ioctl(socket.socket(), 0x8914, up)  # SIOCSIFFLAGS
os.execvp("bash", ["bash"])
"""
READY: Final = "Ctrl-C or `emporium down"
READY_S: Final = 90


def skip_without_namespaces() -> None:
    """Skip the test where a user can't make a network namespace."""
    try:
        subprocess.run([*ALONE, "true"], check=True, capture_output=True, timeout=10)
    except (OSError, subprocess.SubprocessError) as error:
        pytest.skip(f"no network namespace of its own: {error}")


def blocks(text: str) -> list[tuple[str, str]]:
    """The code blocks of a Markdown text, each with its language; commands have none."""
    return re.findall(r"(?ms)^```(\w*)\n(.*?)^```$", text)


class Terminal:
    """A shell that runs one block of commands after the other."""

    def __init__(self, folder: Path, programs: Path) -> None:
        """It starts in `folder`, which is its home, too, and finds `programs` first."""
        self._shell = subprocess.Popen(
            [*ALONE, sys.executable, "-c", LOOPBACK_UP],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            cwd=folder,
            env={"HOME": str(folder), "PATH": f"{programs}:/usr/local/bin:/usr/bin:/bin"},
            text=True,
        )
        self._lines: queue.SimpleQueue[str | None] = queue.SimpleQueue()
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        assert self._shell.stdout is not None
        for line in self._shell.stdout:
            self._lines.put(line)
        self._lines.put(None)

    def run(self, commands: str, timeout_s: float = 120.0) -> str:
        """Run commands. Returns what they print. The last one must succeed."""
        assert self._shell.stdin is not None
        mark, end = uuid.uuid4().hex, time.monotonic() + timeout_s
        self._shell.stdin.write(f"{commands.rstrip()}\necho {mark} $?\n")
        self._shell.stdin.flush()
        printed = ""
        while mark not in printed:
            try:
                line = self._lines.get(timeout=max(0.0, end - time.monotonic()))
            except queue.Empty:
                late = f"no end after {timeout_s:g} s: {commands}\n{printed}"
                raise AssertionError(late) from None
            assert line is not None, f"the shell has ended: {commands}\n{printed}"
            printed += line
        printed, _, code = printed.partition(mark)
        assert code.strip() == "0", f"exit code {code.strip()}: {commands}\n{printed}"
        return printed

    def up(self, command: str) -> str:
        """Run `emporium up …` as in a second terminal, until the store answers."""
        # Emptied first, or the wait below could find the message of an earlier `up`.
        self.run(f": >~/up.log; ({command.strip()}) >>~/up.log 2>&1 &")
        return self.run(
            f"for _ in $(seq {READY_S * 5}); do"
            f" grep -q '{READY}' ~/up.log && break; sleep 0.2; done;"
            f" cat ~/up.log; grep -q '{READY}' ~/up.log",
            READY_S + 10.0,
        )

    def close(self) -> None:
        """End the shell and all that it has started."""
        self._shell.kill()
        self._shell.wait(30)
        self._reader.join(30)
        assert self._shell.stdin is not None
        assert self._shell.stdout is not None
        self._shell.stdin.close()
        self._shell.stdout.close()
