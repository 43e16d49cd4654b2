"""Unusable directories, files and ports give a one-line error without a traceback."""

import json
import os
import shutil
import socket
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from emporium.local.folder import StoreFolder
from tests.support.processes.up_process import config_text, in_one_line
from tests.support.sampling import sampled
from tests.support.store_journals import logs_with, write_store

COUNTS = {"frontend": 1, "catalog": 1, "order": 1}

COMMANDS = (
    *(("up",), ("status",), ("status", "--json"), ("down",), ("logs",), ("verify",)),
    *(("kill", "catalog-0"), ("start", "catalog-0"), ("pause", "order-0"), ("resume", "order-0")),
    *(("backup", "file"), ("group", "force-new", "order")),
)


@pytest.fixture
def config(tmp_path: Path) -> Path:
    """A config file with free ports."""
    path = tmp_path / "config"
    path.write_text(config_text(COUNTS))
    return path


def a_file(path: Path) -> None:
    """Make a file in the folder's place."""
    path.write_text("hello")


def a_loop(path: Path) -> None:
    """Make a link to itself."""
    path.symlink_to(path)


def a_link_to_nothing(path: Path) -> None:
    """Make a link to a missing file."""
    path.symlink_to(path.with_name("nowhere"))


def a_device(path: Path) -> None:
    """Make a link to a device."""
    path.symlink_to("/dev/null")


def below_a_file(path: Path) -> None:
    """Make the parent a file."""
    shutil.rmtree(path.parent, ignore_errors=True)
    path.parent.write_text("hello")


def with_a_fifo_as_run_file(path: Path) -> None:
    """Make a folder with a FIFO, which blocks a program that opens it."""
    path.mkdir()
    os.mkfifo(path / "run.json")


def with_a_folder_as_token(path: Path) -> None:
    """Make a folder in a file's place."""
    (path / "operator-token").mkdir(parents=True)


def with_a_file_as_logs(path: Path) -> None:
    """Make a file in a folder's place."""
    path.mkdir()
    (path / "logs").write_text("hello")


@pytest.mark.parametrize("words", COMMANDS, ids=" ".join)
@pytest.mark.parametrize(
    "make",
    [
        *(a_file, a_loop, a_link_to_nothing, a_device, os.mkfifo, below_a_file),
        *(with_a_fifo_as_run_file, with_a_folder_as_token, with_a_file_as_logs),
    ],
    ids=lambda make: make.__name__,
)
def test_every_command_refuses_an_unusable_data_folder(
    make: Callable[[Path], None], words: tuple[str, ...], run, tmp_path: Path
) -> None:
    """The error names the folder; nothing is changed, and no command blocks."""
    root = tmp_path / "some where" / "data"
    root.parent.mkdir()
    make(root)
    text = run(*words, "--data", root, code=1)
    assert in_one_line(text), text
    assert str(root.parent) in text


def test_a_name_that_is_too_long_is_refused(run, tmp_path: Path) -> None:
    """The error has the system's reason."""
    for root in (tmp_path / ("x" * 300), tmp_path / "/".join(["y" * 200] * 30)):
        for words in COMMANDS:
            text = run(*words, "--data", root, code=1)
            assert in_one_line(text), text


def test_a_path_that_is_too_long_for_the_journals_is_refused(run, tmp_path: Path) -> None:
    """The system takes such a path, SQLite doesn't: the error is one line, and no folder is
    made."""
    root = tmp_path / "/".join(["z" * 100] * 5)
    for words in COMMANDS:
        text = run(*words, "--data", root, code=1)
        assert in_one_line(text), text
        assert "504 bytes" in text
    assert list(tmp_path.iterdir()) == []
    (tmp_path / "link").symlink_to(root)
    text = run("up", "--data", tmp_path / "link" / "store", code=1)
    assert in_one_line(text), text


def test_a_folder_with_other_content_is_refused(run, config: Path, tmp_path: Path) -> None:
    """The folder may be a user's home; it isn't changed."""
    root = tmp_path / "home"
    (root / "pictures").mkdir(parents=True)
    text = run("up", "--config", config, "--data", root, code=1)
    assert in_one_line(text)
    assert "pictures" in text
    assert [path.name for path in root.iterdir()] == ["pictures"]


def test_an_unknown_home_folder_is_an_error(run) -> None:
    """`~name` of an unknown user gives one line."""
    text = run("status", "--data", "~nobody-of-this-name/store", code=1)
    assert in_one_line(text)


EMPTY: dict[str, Any] = {"format": 2, "plan": {}, "command": [], "processes": {}, "killed": []}
ENDPOINT: dict[str, Any] = {"role": "order", "replica": 0, "host": "127.0.0.1", "port": 8011}
PLAN: dict[str, Any] = {
    "edition": "bookstore",
    "cache_mode": "off",
    "settings": [],
    "endpoints": [ENDPOINT],
}
ODD_ENDPOINTS: tuple[dict[str, Any], ...] = (
    *({"role": 1}, {"role": "shop"}, {"replica": "0"}, {"port": "x"}, {"port": 0}),
    *({"port": 99_999_999}, {"host": 5}, {"host": "h"}, {"host": "a b\0"}),
)
ODD_PLANS: tuple[dict[str, Any], ...] = (
    *({"endpoints": [ENDPOINT | odd]} for odd in ODD_ENDPOINTS),
    *({name: 5} for name in ("items_file", "edition", "cache_mode", "endpoints", "settings")),
    {"items_file": "a\0"},
)
RUN_FILES = [
    ('{"format": 3, "plan": {}}', "format 3"),
    ('{"plan": {}}', "format None"),
    ("[]", "JSON"),
    ("{", "JSON"),
    ("\udcff", "JSON"),
    ("", "JSON"),
    ("[" * 100_000, "JSON"),
    ('{"format": 2}', "run.json"),
    (json.dumps(EMPTY | {"processes": []}), "run.json"),
    (json.dumps(EMPTY), "plan"),
    *((json.dumps(EMPTY | {"plan": PLAN | odd}), "plan") for odd in ODD_PLANS),
    *(
        (json.dumps(EMPTY | {"plan": PLAN, "killed": killed}), "run.json")
        for killed in (5, None, [5])
    ),
    (json.dumps({name: EMPTY[name] for name in EMPTY if name != "killed"}), "run.json"),
    *(
        (json.dumps(EMPTY | {"processes": {"catalog-0": {"pid": pid, "started": ":"}}}), "run.json")
        for pid in (0, 1, -1, "x", 1e3, 2**40)
    ),
]


@pytest.mark.parametrize(("text", "why"), sampled(RUN_FILES, 12))
def test_a_wrong_run_file_is_refused(run, tmp_path: Path, text: str, why: str) -> None:
    """Another format, damaged parts and pids that would signal other processes are errors."""
    folder = StoreFolder(tmp_path / "data")
    write_store(folder, logs_with(1))
    folder.run_file.write_text(text, errors="surrogateescape")
    for words in COMMANDS:
        if words[0] not in {"up", "logs", "verify", "backup"}:
            output = run(*words, "--data", folder.root, code=1)
            assert in_one_line(output), output
            assert why in output
    assert folder.run_file.exists()


@pytest.mark.parametrize(
    "text", ['{"format": 2}', '{"format": 2, "edition": 4, "catalog": 3, "order": 3}', "{", "[]"]
)
def test_a_wrong_store_file_is_refused(run, tmp_path: Path, text: str) -> None:
    """The commands check store.json before they touch the data."""
    folder = StoreFolder(tmp_path / "data")
    write_store(folder, logs_with(1))
    folder.store_file.write_text(text)
    for words in (
        ("up",),
        ("verify",),
        ("backup", tmp_path / "x"),
        ("group", "force-new", "order"),
    ):
        output = run(*words, "--data", folder.root, code=1)
        assert in_one_line(output), output
        assert "store.json" in output


def test_a_hint_is_a_valid_shell_command(run, tmp_path: Path) -> None:
    """A path with blanks and special characters is quoted."""
    root = tmp_path / "my $HOME's store"
    (root / "replicas/catalog-0/journal").mkdir(parents=True)
    text = run("status", "--data", root, code=1)
    hint = text.splitlines()[1].split("`")[1]
    words = subprocess.run(
        ["sh", "-c", f'printf "%s\\n" {hint.removeprefix("emporium ")}'],
        capture_output=True,
        text=True,
        check=True,
    ).stdout.splitlines()
    assert words == ["up", "--data", str(root)]


def test_a_taken_port_leaves_no_folder(run, config: Path, tmp_path: Path) -> None:
    """The folder and the parents that were made for it are removed."""
    host, port = config.read_text().splitlines()[-1].split(",")[1].split(":")
    with socket.socket() as taken:
        taken.bind((host, int(port)))
        taken.listen()
        text = run("up", "--config", config, "--data", tmp_path / "a" / "b" / "store", code=1)
    assert f"port {port}" in text
    assert in_one_line(text)
    assert not (tmp_path / "a").exists()


def test_a_failed_up_removes_only_its_own_files(run, config: Path, tmp_path: Path) -> None:
    """An empty folder stays empty, and a folder with a store keeps it."""
    host, port = config.read_text().splitlines()[-1].split(",")[1].split(":")
    empty = tmp_path / "empty"
    empty.mkdir()
    folder = StoreFolder(tmp_path / "data")
    write_store(folder, logs_with(1))
    before = {path for path in folder.root.rglob("*") if path.is_file()}
    with socket.socket() as taken:
        taken.bind((host, int(port)))
        taken.listen()
        run("up", "--config", config, "--data", empty, code=1)
        words = ("--frontend", "1", "--catalog", "3", "--order", "3")
        run("up", *words, "--data", folder.root, "--edition", "nosuch", code=2)
    assert list(empty.iterdir()) == []
    assert {path for path in folder.root.rglob("*") if path.is_file()} >= before


def test_a_command_without_a_running_store(run, tmp_path: Path) -> None:
    """No command offers a bare `up`, which would start a bookstore where a shop was lost."""
    for line in ("status", "down", "kill catalog-0", "start order-0", "verify"):
        text = run(*line.split(), "--data", tmp_path, code=1)
        assert "`up`" in text and "up --data" not in text
