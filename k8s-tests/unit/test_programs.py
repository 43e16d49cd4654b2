"""The programs that a tool starts, and the signals to the tool's process group."""

import sys

from emporium_tools.programs import run

CLEAN_UP = """
import os, signal, subprocess, sys
from emporium_tools.programs import run
from emporium_tools.signals import uninterrupted

CTRL_C = "import os\\nwhile os.getppid() == {0}: os.killpg({0}, 2)".format(os.getpid())
with uninterrupted():
    presser = subprocess.Popen([sys.executable, "-c", CTRL_C], process_group=0)
    signal.pause()
    try:
        print(sum(run(["echo", "done"], 30) == b"done\\n" for _ in range(50)))
    finally:
        presser.kill()
        presser.wait()
"""


def test_ctrl_c_does_not_kill_a_program_that_a_clean_up_is_starting() -> None:
    """For a moment, the new process is still in the group that gets the signal."""
    assert int(run([sys.executable, "-c", CLEAN_UP], 120)) == 50
