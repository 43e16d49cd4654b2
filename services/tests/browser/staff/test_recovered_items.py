"""Staff correct a ticket whose hall a recovery has lost."""

import contextlib

import pytest

from emporium.cli import main as cli
from emporium.local.folder import StoreFolder, write_json
from emporium.roles.catalog.items import item_writes
from tests.browser.browsing import says
from tests.browser.running_store import RunningStore
from tests.browser.staff.staff import agree, press
from tests.browser.staff.test_staff import order, signed_in
from tests.integration.recovery.test_cut_ledgers import Sale
from tests.support.forced_groups import recovered
from tests.support.in_memory.store_history import write_disk
from tests.unit.roles.order.test_conference import HALL, create


@pytest.mark.parametrize("level", [5, 6])
def test_staff_remove_a_lost_hall(browser, tmp_path, monkeypatch, level):
    """Until then, `verify` fails for the running store."""
    monkeypatch.setattr(item_writes, "ROW_CHARACTERS", 1)
    sale, folder = Sale(level), StoreFolder(tmp_path / "data")
    create(sale, annex=(1, {"deduct_earlier_sales": level == 6}))  # the rows imply the level
    create(sale, gala=(9, {"uses": HALL}), hall=(5, {}))
    folder.make()
    write_disk(folder, "catalog-1", [], "learner", rows=sale.state.rows.take()[:-1])
    write_json(folder.store_file, {"edition": "shop", "catalog": 3, "order": 3})
    assert recovered(folder).level == level
    verify = ["verify", "--data", str(folder.root)]
    with contextlib.closing(RunningStore(tmp_path, "--edition", "shop", demo=False)) as store:
        assert cli.main(verify) == 1
        with signed_in(browser, store, "view=sale") as page:
            says(page, "body", "cannot use hall")
        with signed_in(browser, store, "view=item&id=gala") as page:
            page.get_by_role("button", name="Remove").click()
            press(page, "Save changes")
            agree(page)
        order(store, "gala")
        assert cli.main(verify) == 0
