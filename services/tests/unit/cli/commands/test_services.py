"""The options of the commands that run a single service."""

from __future__ import annotations

import os
import re
import sys
from pathlib import Path

import pytest

from emporium.cli import main as cli
from emporium.editions import designs, find_edition
from emporium.ops.files import JOURNAL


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


@pytest.mark.parametrize("design", designs())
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
    edition = find_edition(designs()[design], design)
    assert environ["EMPORIUM_EDITION"] == edition.name
    assert environ["EMPORIUM_DIALECT"] == edition.defaults.dialect
    assert (environ["EMPORIUM_ORDER_MODE"], environ["EMPORIUM_LEASE_MS"]) == ("raft", "77")
    assert Path(environ["EMPORIUM_ITEMS_FILE"]).is_file()
