"""`emporium check-lab` finds each injected bug, and accuses no correct store."""

import pytest

from tests.support.processes.lab_variants import VARIANTS, build, verify
from tests.support.processes.student_store import check_lab

pytestmark = [pytest.mark.local, pytest.mark.timeout(900)]


@pytest.mark.release
@pytest.mark.parametrize("name", VARIANTS)
def test_each_variant_gets_its_verdict(tmp_path, name):
    """A bug fails its own check, and no other."""
    arguments = build(name, tmp_path)
    verify(name, *check_lab(tmp_path, *arguments))
