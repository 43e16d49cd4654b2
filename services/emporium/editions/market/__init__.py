"""The code shared by the `stocks` and `toys` editions, which identify items by name.

| file | contents |
|---|---|
| `dialects.py` | the response formats of each dialect |
| `routes_ROLE.py` | the routes at each role |
| `routes_requests.py` | request parsing and responses that the roles share |
| `shared.yaml` | the part of the OpenAPI document that both editions have |

An edition's own package has its items, the processes of its designs, and its part of the document.
"""

from collections.abc import Mapping
from functools import cached_property
from importlib import import_module, resources
from typing import Any, Final

import yaml  # type: ignore[import-untyped]

from emporium.contracts.activity import InitialItem
from emporium.contracts.edition import COURSE, Edition, StoreDefaults
from emporium.core.ledger.json_text import dump
from emporium.editions.activity import line_of
from emporium.editions.design_names import number_of
from emporium.editions.files import read_config, read_items
from emporium.editions.market.dialects import DIALECTS, Dialect, Reply, refusal

ROLES: Final = ("frontend", "catalog", "order")
SERVER_ERROR: Final = 500
_MESSAGES: Final = {"outcome-unknown": "the outcome is not known"}


class Market(Edition):
    """An edition that identifies items by name. `defaults_of` maps each course design to its store
    defaults. A name without an entry has those of its number, and the key "" applies if no design
    is chosen."""

    defaults_of: Mapping[str, StoreDefaults]

    def __init__(self, design: str = "") -> None:
        """Load the items and processes of a course design. Raises LookupError if it is unknown."""
        number = number_of(design)
        self.defaults = self.defaults_of.get(design) or self.defaults_of[number]
        self.dialects = tuple(name for edition, name in DIALECTS if edition == self.name)
        ending = f"_{number}" if design else ""
        self.items_file = self._data(f"items{ending}.csv")
        self.processes = read_config(self._data(f"config{ending}")) if design else ()

    @cached_property
    def items(self) -> tuple[InitialItem, ...]:  # type: ignore[override]
        """The items of `items_file`, read on first use."""
        return read_items(self.items_file, self.name)

    def _data(self, name: str) -> str:
        """The path of a data file."""
        return str(resources.files(type(self).__module__) / "data" / name)

    @property
    def forms(self) -> Dialect:
        """The response formats of the store's dialect."""
        return DIALECTS[self.name, self.dialect]

    @property
    def sells_within_stock(self) -> bool:  # type: ignore[override]
        """Whether a customer's request to sell more units than the store has in stock is
        rejected."""
        return self.forms.sells_within_stock

    @property
    def logs_frontend_cache(self) -> bool:  # type: ignore[override]
        """Whether frontends write their cache's hits, misses and invalidations to an activity
        log."""
        return self.forms.logs_frontend_cache

    def routes(self, role: str, dependencies: Any) -> Any:
        """Build a role's routes. They are imported lazily, because each role's container image
        lacks the code of the other roles."""
        if role not in ROLES:
            return None
        return import_module(f"{__name__}.routes_{role}").blueprint(dependencies, self.forms)

    def openapi(self) -> str:
        """Return the OpenAPI description of the edition's routes, as YAML. It has no paths unless
        the dialect is `course`."""
        if self.dialect != COURSE:
            return "paths: {}"
        text = (resources.files(__name__) / "shared.yaml").read_text(encoding="utf-8")
        document = yaml.safe_load(text.replace("/ITEMS", f"/{self.forms.word}s"))
        own = yaml.safe_load(super().openapi())
        document["components"]["schemas"] |= own["components"]["schemas"]
        return dump(document)

    def activity_line(self, fact: object) -> str:
        """Format the event `fact` as an activity log line; empty if it is not logged."""
        return line_of(fact, self.forms.word)

    def error(self, problem: dict[str, Any]) -> Reply:
        """Format an error as `{"error": {"code", "message"}}`. A malformed request adds the
        `field`. A server error adds `definite`, which says whether the request certainly had no
        effect."""
        special = self.forms.malformed.get(problem.get("field", ""))
        if special is not None:
            return special
        slug = problem["type"].rpartition(":")[2]
        not_served = problem["status"] >= SERVER_ERROR
        names = ("field", "request_id", *(["definite"] if not_served else []))
        more = {name: problem[name] for name in names if name in problem}
        return refusal(problem["status"], _MESSAGES.get(slug, problem["detail"]), **more)
