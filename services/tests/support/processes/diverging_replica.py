"""Runs a role whose catalog applies a restock of 7 as a restock of 8."""

import os
import sys

from emporium.http import serve
from emporium.roles.catalog.items.inventory import Inventory

if __name__ == "__main__":
    change = Inventory.change
    Inventory.change = lambda self, item, price, restock: change(
        self, item, price, 8 if restock == 7 else restock
    )
    sys.exit(serve.main(sys.argv[1:], dict(os.environ)))
