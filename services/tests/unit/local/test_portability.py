"""Code that behaves differently on macOS, exercised on any system."""

from __future__ import annotations

import os
import socket
import subprocess
from unittest.mock import Mock

import pytest

from emporium.local import processes
from emporium.net import streams


@pytest.mark.timeout(20)
def test_a_send_to_a_paused_peer_returns(monkeypatch):
    """On macOS a send ignores MSG_DONTWAIT."""
    monkeypatch.setattr(socket, "MSG_DONTWAIT", 0)
    ours, theirs = socket.socketpair()
    with ours, theirs:
        sock = streams.FrameSocket(ours)
        sock.start()
        assert any(sock.send_now(bytes(65_536)) == 0 for _ in range(1_000))
        theirs.sendall(b"back")
        assert sock.receive() == b"back"


def test_the_keepalive_idle_time_is_set_under_either_name(monkeypatch):
    """On macOS the option is TCP_KEEPALIVE."""
    monkeypatch.delattr(socket, "TCP_KEEPIDLE", raising=False)
    monkeypatch.setattr(socket, "TCP_KEEPALIVE", 0x10, raising=False)
    connection = Mock()
    streams.tune(connection)
    connection.setsockopt.assert_any_call(socket.IPPROTO_TCP, 0x10, 2)


def test_a_process_keeps_its_identity_in_another_time_zone(monkeypatch):
    """`up` and `down` may run in shells with different settings."""
    monkeypatch.setattr(processes, "LINUX", False)
    monkeypatch.setenv("TZ", "JST-9")
    key = processes.key_of(os.getpid())
    monkeypatch.setenv("TZ", "EST5")
    assert processes.runs(key)
    assert not processes.runs(processes.ProcessKey(key.pid, "Thu Jan  1 00:00:00 1970"))


def test_a_run_file_with_local_times_still_identifies_its_processes(monkeypatch):
    """`down` can stop a store that an older release started."""
    monkeypatch.setattr(processes, "LINUX", False)
    monkeypatch.setenv("TZ", "JST-9")
    started = subprocess.check_output(["ps", "-p", str(os.getpid()), "-o", "lstart="], text=True)
    assert processes.runs(processes.ProcessKey(os.getpid(), started.strip()))
