"""The interface of an edition, which defines the items, routes and formats of one kind of store.

An edition is a package with a function `edition(design)`, which returns an `Edition`, and a file
`openapi.yaml`. `editions` finds it by name and passes it to the role that starts, so that
no role imports an edition. Its class is a subclass of `Edition` and overrides what differs.
"""

from dataclasses import dataclass
from importlib import resources
from typing import TYPE_CHECKING, Any, Final, Protocol

from emporium.contracts.activity import InitialItem
from emporium.contracts.csv_table import Table
from emporium.core.contracts.messages.catalog_requests import BUY

if TYPE_CHECKING:
    from flask import Blueprint

OPENAPI: Final = "openapi.yaml"
SHOP: Final = "shop"
"""The edition for real sales. Its access settings have restrictive defaults."""
COURSE: Final = "course"
"""The dialect that every edition has: its routes as docs/teaching/editions.md shows them."""


@dataclass(frozen=True, slots=True)
class ConfiguredProcess:
    """A process in a course design's config file. `where` is its file and line, for errors."""

    role: str
    host: str
    port: int
    where: str


@dataclass(frozen=True, slots=True)
class StoreDefaults:
    """A course design's settings, which `emporium up` uses unless an option overrides them."""

    # The order group's mode. The catalog's default is always primary-backup.
    order_mode: str = "primary-backup"
    cache_mode: str = ""  # empty means `server` if there is a cache process, otherwise `off`
    cache_items: int = 0  # cache entries per lease holder; 0 means the setting's default
    dialect: str = COURSE
    order_acknowledge: str = ""  # empty means the setting's default


class Edition(Protocol):
    """An edition, configured for one of its course designs."""

    name: str
    """The name in the setting EMPORIUM_EDITION and in `/v1/cluster`."""
    items: tuple[InitialItem, ...]
    """The initial items of a new store."""
    items_file: str = ""
    """The file that `items` come from, as a value of the setting `items_file`, or empty."""
    processes: tuple[ConfiguredProcess, ...] = ()
    """The course design's processes. If empty, the default counts and ports apply."""
    sides: tuple[str, ...] = (BUY,)
    """What customers may do: buy, or buy and sell."""
    sells_within_stock: bool = False
    """Whether to reject selling back more units than are in stock. A new store records this option
    in the catalog's bootstrap entry."""
    defaults: StoreDefaults = StoreDefaults()
    """The course design's settings."""
    dialects: tuple[str, ...] = (COURSE,)
    """The response formats that the edition's routes support."""
    dialect: str = COURSE
    """The response format in use (the setting EMPORIUM_DIALECT)."""

    logs_frontend_cache: bool = False
    """Whether a frontend logs the hits, misses and invalidations of its own cache."""

    restock_interval_ms: int = 0
    """The interval of the automatic restock, or 0 to disable it."""

    items_table: Table = Table("catalog.csv", ("name", "price", "stock"))
    orders_table: Table = Table("orders.csv", ("order_no", "name", "quantity", "price"))
    """The CSV files that each replica writes next to its activity log, for people to compare."""

    def routes(self, role: str, dependencies: Any) -> Blueprint | None:  # noqa: ARG002
        """The edition's routes for a process of `role`, or None. Depending on the role,
        `dependencies` is FrontendDependencies, CacheDependencies or ReplicaDependencies."""
        return None

    def openapi(self) -> str:
        """The `paths` of the frontend's routes and their `components`, as YAML. A response
        component `Error` describes the errors of an edition that has its own error format."""
        folder = resources.files(type(self).__module__)
        return (folder / OPENAPI).read_text(encoding="utf-8")

    def activity_line(self, fact: object) -> str:
        """Format `fact`, an event from `contracts.activity`, as a line of the activity log. An
        empty result means that the event is not logged."""
        del fact
        return ""

    def error(self, problem: dict[str, Any]) -> tuple[int, Any]:
        """The HTTP status and the JSON body of an error outside of `/v1`, made from its problem
        document (RFC 9457)."""
        return problem["status"], problem
