"""Decodes the log commands of journal format 1 into current records."""

import json
from typing import Final

from emporium.core.contracts.messages.catalog_requests import Register, RegisterOrders, Sale
from emporium.core.contracts.messages.order_requests import RecordSales
from emporium.core.replication import wire
from emporium.core.replication.log.migrated import MigratedCommand

MAX_SETTLED: Final = 50_000
"""The maximum number of idempotency keys in the table in which format 1 stored the outcomes of
rejected purchases and of item changes."""


def decode(command: MigratedCommand) -> wire.Record:
    """Convert a format 1 command to the equivalent record of this release. Raises Unsupported."""
    try:
        match plain := json.loads(command.original):
            case ["Take" | "Change", *_]:
                return wire.from_plain(plain)
            case ["Admit", ["AdmitOrders", *fields], stamp]:
                return Register(RegisterOrders(*fields), stamp)
            case ["RecordSale", ["Sale", *fields]]:
                return RecordSales((Sale(*fields),))
    except (ValueError, TypeError) as error:
        raise wire.Unsupported(f"a command of journal format 1 ({error})") from None
    raise wire.Unsupported(f"a command of journal format 1 ({command.original[:60]})")
