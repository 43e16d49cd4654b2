"""`group force-new` recovers the data directories of earlier releases."""

import shutil

import pytest

from emporium.admin.inspect.replay import read_log, replay
from emporium.local.folder import StoreFolder
from tests.support import old_data
from tests.support.forced_groups import force, recovered


@pytest.mark.parametrize("fixture", ["c35b047-uneven", "b93e8d8-uneven"])
def test_the_shortest_journal_of_an_earlier_release(tmp_path, fixture):
    """Only the catalog replica that lagged and the newest order replica are left."""
    old_data.unpack(fixture, tmp_path)
    folder, kept = StoreFolder(tmp_path / "store"), {}
    for role, choose in (("catalog", min), ("order", max)):
        paths = [folder.replica(f"{role}-{number}") for number in range(3)]
        states = {path: replay(role, read_log(path.name, path)).sales for path in paths}
        survivor = choose(states, key=lambda path, states=states: states[path].length)
        kept[role] = (states[survivor].length, states[survivor].chain)
        for path in set(paths) - {survivor}:
            shutil.rmtree(path)
    assert kept["catalog"] < kept["order"]
    assert force(folder, "order") == 0
    ledger = recovered(folder).ledger
    assert (ledger.length, ledger.chain) == kept["order"]
