"""docs/internals/extending.md: one line in the declaration makes an attribute work everywhere."""

import os
import re
import shutil
import subprocess
import sys

import pytest

from tests.support.processes.up_process import SERVICES
from tests.support.trial_attributes import ITEM_LINES, ORDER_LINES, SET, running

pytestmark = pytest.mark.local
PROGRAM = "tests.support.trial_attributes"


@pytest.fixture(scope="module")
def trial(tmp_path_factory):
    """Runs a module in a copy of the package that declares the trial attributes, and returns its
    output."""
    copy = tmp_path_factory.mktemp("trial")
    shutil.copytree(SERVICES / "emporium", copy / "emporium")
    (copy / "tests").symlink_to(SERVICES / "tests")
    declaration = copy / "emporium/core/contracts/rules/attributes.py"
    text = declaration.read_text()
    for lines, following in ((ITEM_LINES, "class OrderAttr"), (ORDER_LINES, "EDIT_ATTRIBUTES:")):
        text = text.replace(f"\n\n\n{following}", f"{lines}\n\n{following}", 1)
    declaration.write_text(text)
    settings = (
        copy / "emporium/core/ops/config/setting_records.py"
    )  # `up` has no option for snapshots
    settings.write_text(re.sub(r'(snapshot_entries: [^"]*)"\d+"', r'\1"4"', settings.read_text()))

    def run(*words):
        done = subprocess.run(
            [sys.executable, "-m", *words],
            cwd=copy,
            env=os.environ | {"PYTHONPATH": str(copy)},
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    return run


@pytest.mark.full
def test_new_attributes_work_in_a_store_that_predates_them(trial, tmp_path):
    """The store has the newest feature level, but was written without the attributes."""
    with running(tmp_path / "store", "--edition", "shop") as store:
        store.create_item("old", price=100, stock=9, limit_per_customer=5)
        store.place_order({"old": 1}, "ann", request_id="the-key-of-the-old-cart")
    trial(PROGRAM, "use_everywhere", tmp_path)


@pytest.mark.full
def test_a_released_store_rejects_new_attributes_until_it_is_finalized(trial, tmp_path):
    """Requests that leave them at their defaults work before that."""
    trial(PROGRAM, "upgrade_released_store", tmp_path)


@pytest.mark.full
def test_new_attributes_join_the_matrix_of_ways_in(trial, tmp_path):
    """Its cases come from the declaration."""
    options = ("-v", "--import-mode=importlib", "--basetemp", tmp_path, "-k", "TestPython")
    output = trial("pytest", "tests/integration/selling/test_ways_in.py", *options)
    for name in SET:
        assert re.search(rf"\[file-ticket-{name}-.* PASSED", output)
