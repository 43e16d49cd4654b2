"""Code that behaves differently on macOS, exercised on any system."""

import os
import socket
import subprocess
from pathlib import Path
from unittest.mock import Mock

import psutil
import pytest

from emporium.core.net import streams
from emporium.local import ports, processes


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
    processes._ps_start_time.cache_clear()
    assert processes.runs(key)
    assert not processes.runs(processes.ProcessKey(key.pid, "Thu Jan  1 00:00:00 1970"))


def test_a_run_file_with_local_times_still_identifies_its_processes(monkeypatch):
    """`down` can stop a store that an older release started."""
    monkeypatch.setattr(processes, "LINUX", False)
    monkeypatch.setenv("TZ", "JST-9")
    processes._ps_start_time.cache_clear()
    started = subprocess.check_output(["ps", "-p", str(os.getpid()), "-o", "lstart="], text=True)
    assert processes.runs(processes.ProcessKey(os.getpid(), started.strip()))


@pytest.mark.skipif(not processes.LINUX, reason="reads /proc")
def test_a_released_key_identifies_its_process_after_a_clock_step(monkeypatch):
    """Setting the clock changes the boot time, and with it psutil's creation times."""
    boot = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
    ticks = Path("/proc/self/stat").read_text().rpartition(")")[2].split()[19]
    key = processes.ProcessKey(os.getpid(), f"{boot}:{ticks}")
    assert processes.key_of(key.pid) == key
    stepped = psutil.boot_time() + 3600
    monkeypatch.setattr("psutil._pslinux.boot_time", lambda: stepped)
    assert processes.runs(key)
    assert not processes.runs(processes.ProcessKey(key.pid, f"another-boot:{ticks}"))


def test_the_owner_of_a_port_is_found_without_root(monkeypatch):
    """On macOS only root may list all connections."""
    monkeypatch.setattr(psutil, "net_connections", Mock(side_effect=psutil.AccessDenied))
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))  # once it is closed, another test can get the port
        port = server.getsockname()[1]
        assert ports.owner(port) == ""
        server.listen()
        assert ports.owner(port).split()[1] == str(os.getpid())
