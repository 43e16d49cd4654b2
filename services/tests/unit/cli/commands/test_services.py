"""The options of the commands that run a single service."""

import os
import re
import socket
import sys
from pathlib import Path

import pytest

from emporium.cli import main as cli
from emporium.cli.commands.store import services
from emporium.core.contracts.roles import ROLES
from emporium.core.ops.files import JOURNAL
from emporium.editions import designs, find_edition
from emporium.editions.design_names import PRESETS, number_of
from emporium.local import ports
from emporium.local.folder import StoreFolder
from tests.support.store_journals import logs_with, write_store


@pytest.fixture
def free_ports(monkeypatch: pytest.MonkeyPatch) -> None:
    """The default ports count as free, even if a store runs on this machine."""
    monkeypatch.setattr(ports, "_bind_error", lambda *_: None)


def test_a_wrong_value_is_refused_with_what_is_allowed(capsys: pytest.CaptureFixture[str]) -> None:
    """The option is named, before any process starts."""
    with pytest.raises(SystemExit):
        cli.main(["order", "--threads", "3"])
    assert re.search(r"--threads: '3'.*4 to 512", capsys.readouterr().err)


def test_settings_that_dont_fit_together_are_refused(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The option is named where one was given, otherwise the setting in the environment."""
    assert cli.main(["catalog", "--id", "9"]) == 2
    assert re.search(r"--id .*'9'.*0 to 2.*--catalog", capsys.readouterr().err)
    monkeypatch.setenv("EMPORIUM_ID", "9")
    assert cli.main(["catalog"]) == 2
    assert "EMPORIUM_ID" in capsys.readouterr().err


@pytest.mark.usefixtures("free_ports")
def test_a_replica_keeps_its_price_decimals(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A forgotten option would turn 12000 yen into 120.00."""
    monkeypatch.setattr(os, "execve", lambda *_: sys.exit())
    words = ["catalog", "--edition", "shop", "--data", str(tmp_path)]
    for _ in range(2):
        with pytest.raises(SystemExit):
            cli.main([*words, "--price-decimals", "0"])
        (tmp_path / JOURNAL).touch()
    assert cli.main(words) == 1


def test_each_role_has_its_own_options(capsys: pytest.CaptureFixture[str]) -> None:
    """A frontend restocks nothing."""
    for role, has_it in (("catalog", True), ("frontend", False)):
        with pytest.raises(SystemExit):
            cli.main([role, "--help"])
        assert ("--restock-below" in capsys.readouterr().out) == has_it


@pytest.mark.usefixtures("free_ports")
@pytest.mark.parametrize("design", PRESETS)
@pytest.mark.parametrize("role", ["catalog", "order", "frontend"])
def test_like_gives_what_no_option_and_no_variable_says(
    role: str, design: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each process of each design has settings that it accepts."""
    started: list[dict[str, str]] = []

    def execve(_path: str, _words: list[str], environ: dict[str, str]) -> None:
        started.append(environ)
        raise SystemExit  # as it never returns

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(os, "execve", execve)
    monkeypatch.setenv("EMPORIUM_ORDER_MODE", "raft")
    with pytest.raises(SystemExit):
        cli.main([role, "--like", design, "--faults", "--lease-ms", "77"])
    [environ] = started
    assert environ["EMPORIUM_FAULTS"] == "true"
    edition = find_edition(designs()[number_of(design)], design)
    assert environ["EMPORIUM_EDITION"] == edition.name
    assert environ["EMPORIUM_DIALECT"] == edition.defaults.dialect
    assert (environ["EMPORIUM_ORDER_MODE"], environ["EMPORIUM_LEASE_MS"]) == ("raft", "77")
    assert environ["EMPORIUM_ITEMS_FILE"] == edition.items_file
    assert Path(edition.items_file).is_file()


@pytest.mark.usefixtures("free_ports")
@pytest.mark.parametrize(("design", "mode"), [("bookstore", "primary-backup"), ("003", "leader")])
def test_like_gives_the_order_mode_of_the_design(design, mode, tmp_path, monkeypatch):
    """The designs differ in it."""
    monkeypatch.setattr(os, "execve", lambda *given: sys.exit(given[2]["EMPORIUM_ORDER_MODE"]))
    with pytest.raises(SystemExit, match=mode):
        cli.main(["order", "--like", design, f"--data={tmp_path}"])


@pytest.mark.usefixtures("free_ports")
def test_like_starts_a_cache_only_for_a_design_that_has_one(monkeypatch, capsys):
    """Otherwise the error names the cache mode."""
    monkeypatch.setattr(os, "execve", lambda *given: sys.exit(given[2]["EMPORIUM_CACHE_MODE"]))
    with pytest.raises(SystemExit, match="server"):
        cli.main(["cache", "--like=replicated-bookstore"])
    assert cli.main(["cache", "--like=toy-store"]) == 2
    assert re.search("cache.mode", capsys.readouterr().err, re.IGNORECASE)


@pytest.mark.usefixtures("free_ports")
def test_a_formed_group_keeps_its_mode_under_like(tmp_path, monkeypatch):
    """The preset may have had another mode then. A start in a wrong mode changes nothing."""
    folder = StoreFolder(tmp_path)
    write_store(folder, logs_with(1))
    monkeypatch.setattr(os, "execve", lambda *given: sys.exit(given[2]["EMPORIUM_ORDER_MODE"]))
    words = ["order", "--like=raft-toy-store", f"--data={folder.replica('order-0')}"]
    with pytest.raises(SystemExit, match="raft"):
        cli.main([*words, "--order-mode=raft"])
    with pytest.raises(SystemExit, match="primary-backup"):
        cli.main(words)


@pytest.fixture
def port(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> int:
    """A free public port, for a service that ends with SystemExit instead of starting."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(os, "execve", lambda *_: sys.exit())
    return ports.free_base("127.0.0.1", (0, 1000, 2000))


@pytest.mark.parametrize("offset", [0, 1000, 2000])
@pytest.mark.parametrize("role", ROLES)
def test_a_taken_port_is_one_error_and_leaves_nothing(role, offset, port, capsys, monkeypatch):
    """The error names the port and its owner."""
    monkeypatch.setattr(services, "PORT_WAIT_S", 0)
    frontends = f"--frontend=127.0.0.1:{port},127.0.0.1:1"
    with socket.create_server(("127.0.0.1", port + offset)):
        assert cli.main([role, f"--port={port}", frontends]) == 1
    error, hint = capsys.readouterr().err.splitlines()
    assert f"{port + offset}" in error and f"pid {os.getpid()}" in error
    assert ("emporium items" in hint) == (role == "catalog")
    assert not [*Path().iterdir()]


def test_a_single_frontend_needs_no_internal_port(port):
    """Only other frontends would connect to it."""
    with socket.create_server(("127.0.0.1", port + 1000)), pytest.raises(SystemExit):
        cli.main(["frontend", f"--port={port}", f"--frontend=127.0.0.1:{port}"])


def test_a_service_waits_for_the_port_of_its_predecessor(port, monkeypatch):
    """A script may start it directly after `kill`."""
    with socket.create_server(("127.0.0.1", port)) as predecessor:
        monkeypatch.setattr(services.time, "sleep", lambda _: predecessor.close())
        with pytest.raises(SystemExit):
            cli.main(["catalog", f"--port={port}"])
