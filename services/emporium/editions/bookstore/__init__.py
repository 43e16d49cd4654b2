"""The bookstore: the edition of the course designs 000 and 001 (docs/teaching/presets.md).

| file | contents |
|---|---|
| `data/` | each design's books (`init_…`) and processes (`config_…`) |
| `openapi.yaml` | the OpenAPI description of the frontend's routes |
| `routes_ROLE.py` | the routes at each role; `routes_common.py`: shared helpers |

`init_000` and `config_000` are the original files of design 000. Design 001's lookup output shows a
stock of 1000 (`init_001`), but its tests 3 and 4 sell out a stock of 3 (`init_001_tests`, for the
preset `bookstore`). `config_001` has one process per role, on the ports 8000 to 8002.
"""

from functools import cached_property
from importlib import import_module, resources
from typing import Any, Final

from emporium.contracts.activity import InitialItem
from emporium.contracts.edition import Edition
from emporium.editions.activity import line_of
from emporium.editions.design_names import number_of
from emporium.editions.files import read_config, read_items

DESIGNS: Final = ("000", "001")


class Bookstore(Edition):
    """The bookstore of a course design. By default, it has the books of design 000."""

    name = "bookstore"

    def __init__(self, design: str = "") -> None:
        number = number_of(design)
        if number not in ("", *DESIGNS):
            raise LookupError(design)
        books = "init_001_tests" if design == "bookstore" else f"init_{number or DESIGNS[0]}"
        self.items_file = _data(books)
        self.processes = read_config(_data(f"config_{number}")) if design else ()

    @cached_property
    def items(self) -> tuple[InitialItem, ...]:  # type: ignore[override]
        """The books of `items_file`, read on first use."""
        return read_items(self.items_file)

    def routes(self, role: str, dependencies: Any) -> Any:
        """Build a role's routes. They are imported lazily, because each role's container image
        lacks the code of the other roles."""
        return import_module(f"{__name__}.routes_{role}").blueprint(dependencies)

    def activity_line(self, fact: object) -> str:
        """Format the event `fact` as an activity log line; empty if it is not logged."""
        return line_of(fact)


edition = Bookstore


def _data(name: str) -> str:
    """The path of a data file."""
    return str(resources.files(__name__) / "data" / name)
