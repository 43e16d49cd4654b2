"""The program that backs up a pod, whose package may be of another release."""

import io
import subprocess
import sys
import tarfile

import pytest

from emporium.admin.backup import in_pod, pods
from emporium.core.ops import files
from emporium.core.storage.backup import read_journal
from emporium.core.storage.data_folder import RESTORING, set_aside
from emporium.core.storage.decimals_file import DECIMALS_FILE
from emporium.core.storage.journal_failures import POISONED
from emporium.core.storage.private_file import PRIVATE_FILE
from emporium.core.storage.proofs_file import PROOFS
from emporium.local.folder import StoreFolder
from tests.support.store_journals import logs_with, write_store


def test_a_journal_is_copied_without_the_package(tmp_path):
    """Python runs without site-packages, PYTHONPATH and the working directory."""
    folder = StoreFolder(tmp_path / "store")
    write_store(folder, logs_with(3))
    replica = folder.replica("catalog-0")
    for command in ("copy", "backup"):
        archive = subprocess.check_output(
            [sys.executable, "-I", "-S", "-c", pods.in_pod_source(), command],
            env={"EMPORIUM_DATA_DIR": str(replica)},
        )
        pods.unpack("catalog-0", io.BytesIO(archive), tmp_path / command)
        report, contents = read_journal(tmp_path / command)
        assert report.whole and report.last_index
        assert contents.durable() == read_journal(replica)[1].durable()


@pytest.mark.parametrize("is_superseded", [False, True])
def test_the_earlier_data_is_what_a_copy_had(tmp_path, monkeypatch, capsysbinary, is_superseded):
    """It includes an older quarantined journal, unless an earlier restore has superseded that."""
    folder = StoreFolder(tmp_path / "store")
    write_store(folder, logs_with(3))
    write_store(StoreFolder(tmp_path / "later"), logs_with(1))
    replica = folder.replica("catalog-0")
    set_aside(replica)
    for path in StoreFolder(tmp_path / "later").replica("catalog-0").iterdir():
        path.replace(replica / path.name)
    if is_superseded:
        (replica / "set-aside-1" / files.JOURNAL).write_text("of no known group")
        (replica / "restore.used").touch()
    monkeypatch.setenv("EMPORIUM_DATA_DIR", str(replica))

    def journals(command):
        assert in_pod.main([command]) == 0
        with tarfile.open(fileobj=io.BytesIO(capsysbinary.readouterr().out)) as tar:
            return [name for name in tar.getnames() if name.endswith((files.JOURNAL, POISONED))]

    before = journals("copy")
    assert len(before) == (1 if is_superseded else 2)
    (replica / files.RESTORE).touch()
    set_aside(replica)
    assert journals("copy") == before


def test_its_file_names_are_those_of_a_replica():
    """It repeats them, because it cannot import them."""
    markers = (files.FORMAT_1_MARKER, files.HIGH_WATER_MARK)
    notes = (POISONED, files.CONFLICT, DECIMALS_FILE, PROOFS)
    assert (*markers, files.JOURNAL, f"{files.JOURNAL}-wal", *notes) == in_pod.COPIED
    assert (in_pod._PRIVATE, in_pod.RESTORING) == (PRIVATE_FILE, RESTORING)


@pytest.mark.parametrize("missing", ["", "emporium.core.storage.restore"])
def test_place_reads_all_input_even_if_it_needs_no_rows(tmp_path, missing):
    """`kubectl exec` hangs on unread input. A repeated restore also stops after the first line, and
    a pod of another release, which lacks a module, before it."""
    program = f"import sys; sys.modules[{missing!r}] = None; exec({pods.in_pod_source()!r})"
    (state := tmp_path / "state").write_bytes(b"no backup\n" * 200_000)
    with state.open("rb", buffering=0) as file:
        command = [sys.executable, "-c", program, "place"]
        env = {"EMPORIUM_DATA_DIR": str(tmp_path / "replica")}
        done = subprocess.run(command, stdin=file, env=env, capture_output=True, check=False)
        assert (done.returncode, file.tell()) == (1, state.stat().st_size)
