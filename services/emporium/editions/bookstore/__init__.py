"""The bookstore: the edition of the course designs 000 and 001 (docs/teaching/presets.md).

| file | what |
|---|---|
| `data/` | per design its books (`init_…`) and its processes (`config_…`) |
| `openapi.yaml` | the frontend's routes, for programs |
| `routes_ROLE.py` | the routes at each role; `routes_common.py`: what they share |

`init_000` and `config_000` are the first design's own files. The second shows no file of its own:
`init_001` is made from the output of its search and lookup, with the stock of 1000 that they print
(its tests 3 and 4 sell books of which it says that there are 3, as in the first design's file);
`config_001` has one process per role, on the ports 8000 to 8002, as its text says.
"""

from __future__ import annotations

from importlib import import_module, resources
from typing import Any, Final

from emporium.contracts.edition import Edition
from emporium.editions.activity import line_of
from emporium.editions.files import read_config, read_items

DESIGNS: Final = ("000", "001")


class Bookstore(Edition):
    """The bookstore of one design; without one it has the books of 000."""

    name = "bookstore"

    def __init__(self, design: str = "") -> None:
        if design not in ("", *DESIGNS):
            raise LookupError(design)
        self.items_file = _data(f"init_{design or DESIGNS[0]}")
        self.items = read_items(self.items_file)
        self.processes = read_config(_data(f"config_{design}")) if design else ()

    def routes(self, role: str, dependencies: Any) -> Any:
        """See `Edition`. Only the role's own are imported: its image has no other code."""
        return import_module(f"{__name__}.routes_{role}").blueprint(dependencies)

    def activity_line(self, fact: object) -> str:
        """See `Edition`."""
        return line_of(fact)


edition = Bookstore


def _data(name: str) -> str:
    """The path of a data file."""
    return str(resources.files(__name__) / "data" / name)
