"""The programs that the end-to-end tests run."""

import signal
import subprocess
from typing import Any

import pytest

from emporium_e2e import client


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_an_interrupt_during_a_start_leaves_no_program(
    number: signal.Signals, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The interrupt waits until the program is recorded, then ends it."""
    started: list[subprocess.Popen[bytes]] = []
    popen = subprocess.Popen

    def interrupted_start(*arguments: Any, **named: Any) -> subprocess.Popen[bytes]:
        started.append(popen(*arguments, **named))
        signal.raise_signal(number)
        return started[0]

    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(subprocess, "Popen", interrupted_start)
    before = signal.signal(number, interrupt)
    try:
        with pytest.raises(KeyboardInterrupt):
            client.run(["sleep", "60"], 50)
    finally:
        signal.signal(number, before)
        left = [process for process in started if process.poll() is None]
        for process in left:
            process.kill()
            process.wait()
    assert started
    assert not left
