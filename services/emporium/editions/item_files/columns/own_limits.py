"""Finds the column of the tickets' own limits. An own limit is a capacity, but a table may list it
beside the capacities of its rooms, as the item form does."""

from collections.abc import Callable, Sequence
from typing import Final

from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES
from emporium.editions.item_files.columns.columns import fields_in, key_of
from emporium.editions.item_files.options import ReadOptions

OWN_LIMIT: Final = next(x.ticket_label for x in ITEM_ATTRIBUTES if x.name == "capacity")
OWN_LIMIT_KEYS: Final = frozenset({key_of(OWN_LIMIT), "quota", "ticketquota", "ownnumber"})


def own_limit_column(
    header: Sequence[str], values: Callable[[int], Sequence[str]], options: ReadOptions
) -> int | None:
    """The index of the column, if it has values. `values(index)` returns a column's cells. Raises
    ValueError if there are several."""
    chosen = [name.casefold().split() for name in options.columns.values()]
    others = [name for name in header if key_of(name) != "capacity"]
    fields = fields_in(others, options.columns)
    has_stock = "stock" in fields or options.stock is not None

    def holds_limits(at: int) -> bool:
        key, texts = key_of(header[at]), [*filter(None, values(at))]
        if key not in OWN_LIMIT_KEYS or not texts or header[at].casefold().split() in chosen:
            return False
        # Among goods, a quota is a sales target or a size, such as 50 GB.
        is_quantity = not has_stock and any(map(str.isdigit, texts))
        return key == key_of(OWN_LIMIT) or "uses" in fields or is_quantity

    found = [] if options.stock_use == "add" else [*filter(holds_limits, range(len(header)))]
    if len(found) > 1:
        names = " or ".join(repr(header[at]) for at in found)
        raise ValueError(f"the own limit is ambiguous: it could be {names}; keep one column")
    return found[0] if found else None


def capacity_column(header: Sequence[str], options: ReadOptions) -> int | None:
    """The index of the column that is named or chosen as the capacity."""
    wanted = key_of(options.columns.get("capacity", "capacity"))
    return next((at for at, name in enumerate(header) if key_of(name) == wanted), None)
