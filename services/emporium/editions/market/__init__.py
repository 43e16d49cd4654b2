"""What the editions stocks and toys have in common: items that are traded by their names.

| file | what |
|---|---|
| `dialects.py` | the table of the forms in which the routes answer |
| `routes_ROLE.py` | the routes at each role |
| `routes_requests.py` | how purchases and order numbers are read, at every role |
| `shared.yaml` | the part of the OpenAPI document that both editions have |

An edition's own folder has its items, the processes of its designs, and its part of the document.
"""

from __future__ import annotations

from collections.abc import Mapping
from importlib import import_module, resources
from typing import Any, Final

import yaml  # type: ignore[import-untyped]

from emporium.contracts.edition import COURSE, Edition, StoreDefaults
from emporium.editions.activity import line_of
from emporium.editions.files import read_config, read_items
from emporium.editions.market.dialects import DIALECTS, Dialect, Reply, refusal
from emporium.ledger.json_text import dump

ROLES: Final = ("frontend", "catalog", "order")
SERVER_ERROR: Final = 500
_MESSAGES: Final = {"outcome-unknown": "the outcome is not known"}


class Market(Edition):
    """An edition whose items are traded by their names. `defaults_of` has its designs, and under an
    empty name how a store of no design is run."""

    defaults_of: Mapping[str, StoreDefaults]

    def __init__(self, design: str = "") -> None:
        """Raises LookupError for an unknown design."""
        self.defaults = self.defaults_of[design]
        self.dialects = tuple(name for edition, name in DIALECTS if edition == self.name)
        ending = f"_{design}" if design else ""
        self.items_file = self._data(f"items{ending}.csv")
        self.items = read_items(self.items_file, self.name)
        self.processes = read_config(self._data(f"config{ending}")) if design else ()

    def _data(self, name: str) -> str:
        """The path of a data file."""
        return str(resources.files(type(self).__module__) / "data" / name)

    @property
    def forms(self) -> Dialect:
        """The forms of the dialect in which the store answers."""
        return DIALECTS[self.name, self.dialect]

    @property
    def sells_within_stock(self) -> bool:  # type: ignore[override]
        """See `Edition`."""
        return self.forms.sells_within_stock

    @property
    def logs_frontend_cache(self) -> bool:  # type: ignore[override]
        """See `Edition`."""
        return self.forms.logs_frontend_cache

    def routes(self, role: str, dependencies: Any) -> Any:
        """See `Edition`. Only the role's own are imported: its image has no other code."""
        if role not in ROLES:
            return None
        return import_module(f"{__name__}.routes_{role}").blueprint(dependencies, self.forms)

    def openapi(self) -> str:
        """See `Edition`. Only the dialect `course` is described."""
        if self.dialect != COURSE:
            return "paths: {}"
        text = (resources.files(__name__) / "shared.yaml").read_text(encoding="utf-8")
        document = yaml.safe_load(text.replace("/ITEMS", f"/{self.forms.word}s"))
        own = yaml.safe_load(super().openapi())
        document["components"]["schemas"] |= own["components"]["schemas"]
        return dump(document)

    def activity_line(self, fact: object) -> str:
        """See `Edition`."""
        return line_of(fact, self.forms.word)

    def error(self, problem: dict[str, Any]) -> Reply:
        """See `Edition`: `{"error": {"code", "message"}}`. A malformed request names the `field`;
        an error of the store says whether it is `definite` that nothing happened."""
        special = self.forms.malformed.get(problem.get("field", ""))
        if special is not None:
            return special
        slug = problem["type"].rpartition(":")[2]
        not_served = problem["status"] >= SERVER_ERROR
        names = ("field", "request_id", *(["definite"] if not_served else []))
        more = {name: problem[name] for name in names if name in problem}
        return refusal(problem["status"], _MESSAGES.get(slug, problem["detail"]), **more)
