"""Protects an item's rules from an encoder that writes null for each unset field.

In a change, null removes a rule such as `uses`. Clients that were generated from the OpenAPI
documents of 0.3.0 to 0.6.0 may send every field, so that a change of the price also has
`"uses": null`. Such a body is accepted as long as its nulls remove nothing, or clearly one rule.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from emporium.core.contracts.messages.catalog_requests import ItemView
from emporium.core.contracts.messages.reports import ItemFigures
from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES
from emporium.core.contracts.rules.extended import item_values
from emporium.core.ops import errors
from emporium.roles.frontend.api.routes.item_export import pages
from emporium.roles.frontend.api.routes.sales import read_figures
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.routing.permits import single_permit

Change = Mapping[str, Any]
_RULES: Final = {each.name: each for each in ITEM_ATTRIBUTES if each.kind.empty == each.default}
"""The attributes that null removes."""
_IN_EVERY_CLIENT: Final = frozenset(
    {"limit_per_customer", "uses", "sale_starts_at", "sale_ends_at"}
)
"""The rules of 0.3.0. A client that was generated then does not know the later ones."""
_MIN_REPEATED: Final = 2
"""A body that repeats only one rule looks like a change of that rule alone."""


async def check_nulls(
    dependencies: FrontendDependencies, changes: Sequence[Change], *, is_batch: bool
) -> None:
    """Raise BadRequest if one of the `changes` would remove a rule by accident. Each is a valid
    body as it was sent, with its `item`. Also raises NotFound."""
    suspects = [(at, each) for at, each in enumerate(changes) if _has_unset_fields(each)]
    if not suspects:
        return
    async with single_permit():
        for page in pages(suspects):
            found, _ = await read_figures(dependencies, [each["item"] for _, each in page], {})
            for at, change in page:
                item = found[change["item"]]
                view = item.view if isinstance(item, ItemFigures) else item
                if lost := _lost_rules(view, change):
                    raise errors.BadRequest(
                        f"items[{at}].{lost[0]}" if is_batch else lost[0],
                        f"null would remove {', '.join(lost)} from {view.item}, but the change"
                        " seems to have null in every unset field; omit the fields that stay as"
                        " they are, and send null only to remove a value",
                    )


def _has_unset_fields(change: Change) -> bool:
    """Whether the body lists all rules, and has a null that cannot be meant as a removal. A body
    with every field always has such a null, because `stock` and `restock` exclude each other."""
    nulls = {name for name, value in change.items() if value is None}
    return change.keys() >= _IN_EVERY_CLIENT and bool(nulls - {*_RULES, "if_revision"})


def _lost_rules(view: ItemView, change: Change) -> list[str]:
    """The item's rules that the nulls would remove. A sender that repeats the item's rules and
    leaves out exactly one has read the item, and means to remove that rule."""
    stored = item_values(view)
    named = [
        name for name, each in _RULES.items() if name in change and stored[name] != each.default
    ]
    lost = [name for name in named if change[name] is None]
    repeated = [name for name in named if _RULES[name].kind.from_json(change[name]) == stored[name]]
    return [] if _count(lost) == 1 and _count(repeated) >= _MIN_REPEATED else lost


def _count(names: Sequence[str]) -> int:
    """The number of rules. The two times of a sale window are one rule."""
    return len({"sale_starts_at" if name == "sale_ends_at" else name for name in names})
