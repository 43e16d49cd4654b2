"""Commands reach the store with only its namespace. They follow the scenarios, which need a new
store."""

import json
from pathlib import Path

from emporium_e2e.client import wait_until
from emporium_e2e.workload import READY_S, Shop


def test_status_switchover_and_import_need_only_the_namespace(shop: Shop, tmp_path: Path) -> None:
    """The usual leader returns at the end."""

    def switch(leader: int) -> None:
        words = ("switchover", "order", f"--to={leader}")
        wait_until(f"order-{leader} takes over", READY_S, lambda: shop.operate(*words))

    def leaders() -> list[int]:
        rows = json.loads(shop.operate("status", "--json"))
        return [row["id"] for row in rows if row["role"] == "order" and row["leading"]]

    switch(1)
    wait_until("status shows the new leader", READY_S, lambda: leaders() == [1])
    (file := tmp_path / "items.csv").write_text("id,title,price,stock\n9001,Kite,12.50,4\n")
    assert json.loads(shop.operate("import", str(file), "--json"))["created"] == 1
    switch(0)
