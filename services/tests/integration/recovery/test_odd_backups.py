"""Backup and restore with wrong files and folders, and wrong command lines."""

import json
import os
import re
import shutil
import socket
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from emporium.local.folder import StoreFolder
from tests.support.processes.up_process import in_one_line
from tests.support.store_journals import logs_with, write_store

# --- backup and restore ---


@pytest.fixture
def store(tmp_path: Path) -> StoreFolder:
    """A stopped store with three sales."""
    folder = StoreFolder(tmp_path / "store")
    write_store(folder, logs_with(3))
    return folder


def a_socket(path: Path) -> None:
    """Make a socket in the file system."""
    with socket.socket(socket.AF_UNIX) as made:
        made.bind(str(path))


@pytest.mark.parametrize(
    ("make", "kind"),
    [
        (lambda path: path.symlink_to(path.with_name("target")), "link"),
        (lambda path: path.symlink_to(path), "link"),
        (lambda path: path.symlink_to(os.devnull), "link"),
        (os.mkfifo, "FIFO"),
        (Path.mkdir, "directory"),
        (a_socket, "socket"),
    ],
)
def test_a_backup_replaces_files_only(
    make: Callable[[Path], None], kind: str, run, store: StoreFolder, tmp_path: Path
) -> None:
    """A link, FIFO, device, socket or folder is refused, and so is the target of a link."""
    (tmp_path / "target").write_text("precious")
    path = tmp_path / "file"
    make(path)
    before = path.lstat()
    text = run("backup", path, "--data", store.root, code=1)
    assert in_one_line(text)
    assert kind in text.partition(str(path))[2]
    assert path.lstat() == before
    assert (tmp_path / "target").read_text() == "precious"


def test_a_backup_uses_a_new_temporary_file(run, store: StoreFolder, tmp_path: Path) -> None:
    """The backup replaces an existing file, and never writes through a link beside it."""
    path = tmp_path / ("f" * 255)
    path.touch()
    short = tmp_path / "file"
    (tmp_path / "target").write_text("precious")
    (tmp_path / "file.new").symlink_to(tmp_path / "target")
    for each in (path, short):
        run("backup", each, "--data", store.root)
        assert json.loads(each.read_text().splitlines()[0])["format"] == "emporium-store-backup"
        assert each.stat().st_mode & 0o777 == 0o600
    assert (tmp_path / "target").read_text() == "precious"
    assert not list(tmp_path.glob(".emporium-*"))


def test_a_backup_needs_an_existing_folder(run, store: StoreFolder, tmp_path: Path) -> None:
    """The error is one line, also when the parent is a file or the name is too long."""
    (tmp_path / "plain").write_text("")
    for path in (tmp_path / "no" / "file", tmp_path / "plain" / "file", tmp_path / ("z" * 300)):
        text = run("backup", path, "--data", store.root, code=1)
        assert in_one_line(text), text


def test_a_wrong_file_has_a_plain_error(run, tmp_path: Path, store: StoreFolder) -> None:
    """The error has no text of Python's exceptions, and a FIFO isn't opened."""
    good = tmp_path / "good"
    run("backup", good, "--data", store.root)
    first, *lines = good.read_text().splitlines(keepends=True)
    head, middle = json.loads(first), len(lines) // 2
    del head["checksum"]  # as in an older backup, so that each value is validated
    order, catalog = "".join(lines[:middle]), "".join(lines[middle:])
    texts = {
        "text": "hello",
        "half": good.read_text()[:500],
        "bytes": "\udcff\udcfe",
        "deep": "[" * 100_000,
        "other": '{"format": 7}',
        "list": "[1]",
        "incomplete": first + order,
        "swapped": first + catalog + order,
        "number": first + order + "5\n",
    }
    changes: dict[str, dict[str, object]] = {
        "newer": {"version": 99},
        "older": {"version": 2},
        "null": {"replicas": None},
        "edition": {"edition": "no_such_edition"},
        "no-edition": {"edition": 5},
        "true": {"replicas": {"catalog": True, "order": 3}},
        "infinite": {"replicas": {"catalog": 1e400, "order": 3}},
    }
    texts |= {
        name: f"{json.dumps(head | change)}\n{order}{catalog}" for name, change in changes.items()
    }
    for name, text in texts.items():
        (tmp_path / name).write_text(text, errors="surrogateescape")
    os.mkfifo(tmp_path / "fifo")
    for name in [*texts, "fifo", "store", "nowhere"]:
        output = run("restore", tmp_path / name, "--data", tmp_path / "new", code=1)
        assert in_one_line(output), (name, output)
        for word in ("Errno", "Expecting", "codec", "char ", "NoneType", "object", "KeyError"):
            assert word not in output.replace("JSON object", ""), (name, output)
    assert not (tmp_path / "new").exists()


def test_a_restore_needs_a_confirmation_to_drop_purchases(
    run, store: StoreFolder, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Without a terminal it exits with code 2; `--yes`, or `yes` at a terminal, confirms it."""
    file = tmp_path / "file"
    run("backup", file, "--data", store.root)
    run("restore", file, "--data", store.root)  # the same: nothing is dropped
    shutil.rmtree(store.root)
    write_store(store, logs_with(5))
    text = run("restore", file, "--data", store.root, code=2)
    assert in_one_line(text)
    assert re.search(r" 2\D+5 sales", text)
    assert not list(store.root.rglob("set-aside*"))
    typed = iter(["no\n", "yes\n"])
    monkeypatch.setattr(sys.stdin, "isatty", lambda: True, raising=False)
    monkeypatch.setattr(sys.stdin, "readline", lambda: next(typed), raising=False)
    run("restore", file, "--data", store.root, code=2)
    assert not list(store.root.rglob("set-aside*"))
    run("restore", file, "--data", store.root)
    assert list(store.root.rglob("set-aside*"))


def test_a_restore_over_unreadable_journals_needs_a_confirmation(
    run, store: StoreFolder, tmp_path: Path
) -> None:
    """The journals may have sales that the backup lacks."""
    file = tmp_path / "file"
    run("backup", file, "--data", store.root)
    for number in range(2):
        shutil.rmtree(store.replica(f"catalog-{number}"))
    text = run("restore", file, "--data", store.root, code=2)
    assert "--yes" in text
    run("restore", file, "--data", store.root, "--yes")


# --- exit codes ---


@pytest.mark.parametrize(
    "words",
    [
        *(("scenarios", "16-9"), ("scenarios", "nosuch"), ("scenarios", "99")),
        *(("up", "--edition", "nosuch"), ("up", "--catalog", "4"), ("up", "--order", "0")),
        *(("kill", "catalog-0", "--signal", "NOSUCH"), ("frobnicate",), ("status", "--nosuch")),
        *(("kill",), ("backup",), ("kill-loop", "--n", "0"), ("bench", "nosuch")),
        *(("evaluate", "--clients", "x"), ("up", "--heartbeat-ms", "1"), ()),
    ],
    ids=" ".join,
)
def test_a_wrong_command_line_has_exit_code_2(words: tuple[str, ...], run, tmp_path: Path) -> None:
    """Errors of argparse and of the commands have the same exit code."""
    data = (
        ()
        if words[:1] in {("scenarios",), ("kill-loop",), ("bench",), ("evaluate",), ()}
        else ("--data", tmp_path / "data")
    )
    try:
        code = run(*words, *data, code=None).code
    except SystemExit as end:  # argparse's
        code = end.code if isinstance(end.code, int) else 99
    assert code == 2
