"""What `up` advises when every catalog journal is gone."""

import shutil

import pytest

from emporium.local import lost_data
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from tests.support.store_journals import logs_with, write_store


@pytest.mark.parametrize(("lost", "has_orders"), [("catalog-*", True), ("*", False)])
def test_the_surviving_orders_are_offered_instead_of_a_new_start(tmp_path, lost, has_orders):
    folder = StoreFolder(tmp_path / "sale")
    write_store(folder, logs_with(3))
    lost_data.record_formed(folder)
    for replica in (folder.root / "replicas").glob(lost):
        shutil.rmtree(replica)
    with pytest.raises(LocalError) as rejection:
        lost_data.check_catalog(folder, stopped=True)
    assert ("group force-new catalog" in rejection.value.hint) is has_orders
    assert (f"delete {folder.root}" in rejection.value.hint) is not has_orders
