"""Items as a replica writes them into its CSV file."""

import json

from emporium.core.contracts.messages.audit_requests import ColumnCopy
from emporium.core.ledger.tables import ITEM_ATTRIBUTES, item_pages


def item_lines(table, items):
    """The rows of these items, without the header row."""
    names = tuple(ITEM_ATTRIBUTES[column] for column in table.columns)
    page = tuple(",".join(json.dumps(getattr(item, name)) for item in items) for name in names)
    return "".join(item_pages(ColumnCopy(names, (page,))))
