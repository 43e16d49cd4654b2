"""An edition: everything that one kind of store has of its own.

An edition is a package with a function `edition(design)`, which returns an `Edition`, and a file
`openapi.yaml`. `emporium.editions` finds it by name and passes it to the role that starts, so that
no role imports an edition. Its class is a subclass of `Edition` and overrides what differs.
"""

from __future__ import annotations

from dataclasses import dataclass
from importlib import resources
from typing import TYPE_CHECKING, Any, Final, Protocol

from emporium.contracts._messages.catalog_requests import BUY
from emporium.contracts.activity import InitialItem
from emporium.contracts.csv_table import Table

if TYPE_CHECKING:
    from flask import Blueprint

OPENAPI: Final = "openapi.yaml"
SHOP: Final = "shop"
"""The edition for real sales. Its access settings have restrictive defaults."""
COURSE: Final = "course"
"""The dialect that every edition has: its routes as docs/teaching/editions.md shows them."""


@dataclass(frozen=True, slots=True)
class ConfiguredProcess:
    """One process of a design: a line of its config file. `where` is file and line, for errors."""

    role: str
    host: str
    port: int
    where: str


@dataclass(frozen=True, slots=True)
class StoreDefaults:
    """How a design runs its store; `up` does so too where the command line says nothing else."""

    order_mode: str = "primary-backup"  # of the order group; the catalog's is always this one
    cache_mode: str = ""  # empty: server where there is a cache process, else off
    cache_items: int = 0  # copies of one lease holder; 0: as the setting's default
    dialect: str = COURSE


class Edition(Protocol):
    """One edition, as one of its designs has it."""

    name: str
    """As in the setting EMPORIUM_EDITION and in `/v1/cluster`."""
    items: tuple[InitialItem, ...]
    """What a new store begins with."""
    items_file: str = ""
    """The file that they come from, as the setting of that name takes it; empty without one."""
    processes: tuple[ConfiguredProcess, ...] = ()
    """The processes of the design; none: the default numbers on the default ports."""
    sides: tuple[str, ...] = (BUY,)
    """What customers may do: buy, or buy and sell."""
    sells_within_stock: bool = False
    """Whether a sale back of more pieces than the stock is refused. A new store's log keeps it."""
    defaults: StoreDefaults = StoreDefaults()
    """Those of the design."""
    dialects: tuple[str, ...] = (COURSE,)
    """The forms in which its routes can answer."""
    dialect: str = COURSE
    """The one in which they do (the setting EMPORIUM_DIALECT)."""

    logs_frontend_cache: bool = False
    """Whether a frontend logs the hits, misses and invalidations of its own cache."""

    restock_interval_ms: int = 0
    """How often items that are sold out get new pieces by themselves; 0: never."""

    items_table: Table = Table("catalog.csv", ("name", "price", "stock"))
    orders_table: Table = Table("orders.csv", ("order_no", "name", "quantity", "price"))
    """The files that each replica writes beside its activity log, for people to compare."""

    def routes(self, role: str, dependencies: Any) -> Blueprint | None:
        """The edition's routes at a process of `role`; None without any. `dependencies` are those
        of the role: FrontendDependencies, CacheDependencies, or ReplicaDependencies."""

    def openapi(self) -> str:
        """The `paths` of the frontend's routes and their `components`, as YAML. A response
        component `Error` describes the errors of an edition that has its own form of them."""
        folder = resources.files(type(self).__module__)
        return (folder / OPENAPI).read_text(encoding="utf-8")

    def activity_line(self, fact: object) -> str:
        """The line of the activity log for a fact of `contracts.activity`; empty for none."""
        del fact
        return ""

    def error(self, problem: dict[str, Any]) -> tuple[int, Any]:
        """The HTTP status and the JSON body of an error outside of `/v1`, made from its problem
        document (RFC 9457)."""
        return problem["status"], problem
