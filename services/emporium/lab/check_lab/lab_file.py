"""Reads and validates lab.toml, in which a student describes a store to `check-lab`.
`template.toml` explains each setting."""

import json
import re
import tomllib
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from string import Template
from typing import Annotated, Any, Final

import msgspec
from msgspec import Meta, Struct

from emporium.core.contracts.roles import ROLES
from emporium.core.ops.text_files import FileError, read_text
from emporium.editions import find_edition
from emporium.editions.design_names import number_of
from emporium.lab.check_lab.transport import address_of

Seconds = Annotated[float, Meta(ge=0, le=3600)]
Positive = Annotated[int, Meta(ge=1)]
Word = Annotated[str, Meta(min_length=1)]

PLACEHOLDER: Final = re.compile(r"\{\w*\}")
_FIELDS: Final = {"name": "{item}", "quantity": "{quantity}"}
_ORDERS: Final = {"buy": "POST /orders", "order": "GET /orders/{number}"}
STANDARD: Final[dict[str, dict[str, Any]]] = {
    "toys": {"lookup": "GET /products/{item}", **_ORDERS, "fields": _FIELDS},
    "stocks": {"lookup": "GET /stocks/{item}", **_ORDERS, "fields": _FIELDS | {"type": "{type}"}},
    "bookstore": {
        "lookup": "GET /lookup/{item}",
        "buy": "GET /buy/{item}",
        "order": "",
        "fields": {},
    },
}
"""The default `[api]` settings of each edition: its routes, and the body fields of a purchase."""
_QUERIES: Final = {"lookup": "GET /lookup?item_number={item}", "buy": "GET /buy?item_number={item}"}
_DESIGNS: Final[dict[str, dict[str, Any]]] = {
    "000": _QUERIES,
    "001": _QUERIES,
    "002": {
        "lookup": "GET /stocks?stock_name={item}",
        "order": "GET /orders?order_no={number}",
        "fields": {"stock_name": "{item}", "quantity": "{quantity}", "trade_type": "{type}"},
        "types": ("Buy", "Sell"),
    },
    "004": {"body": "form"},
}
"""Overrides of `STANDARD` for course designs whose original programs expect other requests."""
LABS: Final = ("microservices", "replication", "fault-tolerance")


class Api(Struct, frozen=True):
    """The format of the store's requests and responses."""

    lookup: Word
    buy: Word
    order: str
    fields: dict[str, str | int | float | bool]
    body: str = "json"
    types: tuple[Word | int, Word | int] = ("buy", "sell")
    max_quantity: Positive = 1_000_000
    first_order: int = 0
    stock_field: str = ""
    number_field: str = ""
    item_field: str = ""
    quantity_field: str = ""
    accepted: tuple[Word, ...] = ()
    rejected: tuple[Word, ...] = ()

    @property
    def placeholders(self) -> list[str]:
        """The placeholders, such as `{item}`, in the route and body of a purchase request."""
        return PLACEHOLDER.findall(" ".join([self.buy, *map(str, self.fields.values())]))

    @property
    def numbered(self) -> bool:
        """Whether a purchase returns an order number. That is optional in the bookstore."""
        usual = "{quantity}" in self.placeholders and not self.accepted
        return bool(self.order or self.number_field or usual)

    @property
    def largest_order(self) -> int:
        """The most units that one purchase can buy."""
        return self.max_quantity if "{quantity}" in self.placeholders else 1


class ProcessSpec(Struct, frozen=True):
    """A `[[process]]` table of lab.toml, which says how to start one process of the store."""

    name: Word
    role: str
    command: Word
    port: Annotated[int, Meta(ge=1, le=65535)]
    cwd: str = "."
    env: dict[Word, str | int | float] = {}
    host: str = ""  # if empty, the host of `Lab.url`


class Lab(Struct, frozen=True):
    """The settings of a lab.toml file."""

    edition: str
    url: str
    items: Annotated[tuple[Word | int, ...], Meta(min_length=1)]
    api: Api
    process: tuple[ProcessSpec, ...] = ()
    lab: str = ""
    setup: str = ""
    startup_seconds: Seconds = 30
    timeout_seconds: Annotated[float, Meta(gt=0, le=3600)] = 15
    failover_seconds: Seconds = 10
    recovery_seconds: Seconds = 5
    stale_seconds: Seconds = 0.5
    restock_below: Positive = 1
    restock_to: Positive = 100
    restock_seconds: Seconds = 12

    def shows_data_of(self, name: str) -> bool:
        """Whether the store's responses depend on the data that process `name` has stored."""
        return self.api.numbered or self.has_stock(name)

    def has_stock(self, name: str) -> bool:
        """Whether process `name` may store or cache the stock."""
        return any(each.name == name and each.role != "order" for each in self.process)

    def names(self, role: str) -> list[str]:
        """The process names of a role, by descending ID. The course assignments make the replica
        with the highest ID the leader."""
        return sorted((each.name for each in self.process if each.role == role), key=_numbers)[::-1]

    def runs_within(self, directory: Path) -> bool:
        """Whether every process has a relative `cwd` inside `directory`, so that the store can also
        run in a copy of that directory."""
        return all(
            not Path(each.cwd).is_absolute()
            and (directory / each.cwd).resolve().is_relative_to(directory.resolve())
            for each in self.process
        )

    def groups(self) -> list[list[str]]:
        """The process names of each role that has several processes. Frontends are left out,
        because the checks send all requests to the single frontend at `url`."""
        groups = map(self.names, ("order", "catalog", "cache"))
        return [group for group in groups if len(group) > 1]


def _numbers(name: str) -> list[int]:
    return [int(each) for each in re.findall("[0-9]+", name)]


def read(path: Path) -> Lab:
    """Read and validate a lab.toml file. Raises FileError."""
    table = read_table(path)
    with blaming(path):
        return parse(table, path)


def locate(submission: str) -> Path:
    """The path of the lab file. `submission` names either that file or its directory."""
    with suppress(OSError):  # `read` reports the error later
        if Path(submission).is_dir():
            return Path(submission, "lab.toml")
    return Path(submission)


def read_table(path: Path) -> dict[str, Any]:
    """Parse a TOML file. Raises FileError."""
    text = read_text(path)
    with blaming(path):
        return tomllib.loads(text)


@contextmanager
def blaming(path: Path) -> Iterator[None]:
    """Convert a parsing or validation error into a FileError that names `path`."""
    try:
        yield
    except (ValueError, RecursionError, msgspec.ValidationError) as error:
        raise FileError(f"{path}: {str(error).replace('`$.', '`')}") from None


def parse(table: dict[str, Any], path: Path) -> Lab:
    """Validate the content of a lab file. Call this inside `blaming`, which converts its errors."""
    _known_keys(table, Lab, "at the top")
    _known_keys(table.get("api"), Api, "below [api]")
    for each in table["process"] if isinstance(table.get("process"), list) else ():
        _known_keys(each, ProcessSpec, "below [[process]]")
    one_of("edition", table.get("edition", ""), *STANDARD)
    if table.get("lab"):
        one_of("lab", table["lab"], *LABS)
    if isinstance(api := table.get("api", {}), dict):
        unasked = {"order": ""} if table.get("lab") == "microservices" else {}
        api = STANDARD[table["edition"]] | unasked | api
    lab = msgspec.convert(table | {"api": api}, Lab)
    _validate(lab, path.parent)
    _validate_api(lab.api)
    return lab


def one_of(what: str, value: object, *allowed: str) -> None:
    """Raise ValueError unless `value` is in `allowed`. `what` names the setting."""
    if value not in allowed:
        raise ValueError(f"{what} is {value!r}; allowed: {', '.join(allowed)}")


def _known_keys(table: object, kind: type[Struct], where: str) -> None:
    for key in table if isinstance(table, dict) else ():
        if kind is not Lab and key in Lab.__struct_fields__:
            raise ValueError(f"move {key} to the top, above [api] and [[process]]")
        if kind is not Api and key in Api.__struct_fields__:
            raise ValueError(f"move {key} below a line [api], at the end of the file")
        if key not in (known := kind.__struct_fields__):
            raise ValueError(f"unknown setting {key!r} {where}; allowed: {', '.join(known)}")


def _validate(lab: Lab, directory: Path) -> None:
    host, port = address_of(lab.url)
    for what, values in (
        ("item", [str(each).casefold() for each in lab.items]),
        ("process name", [each.name for each in lab.process]),
        ("port", [f"{each.port} of host {each.host or host}" for each in lab.process]),
    ):
        if repeated := [each for each in values if values.count(each) > 1]:
            raise ValueError(f"{what} {repeated[0]} is listed more than once")
    if lab.restock_below > lab.restock_to:
        raise ValueError(f"restock_below is {lab.restock_below}; it must not exceed restock_to")
    for each in lab.process:
        one_of(f"the role of {each.name}", each.role, *ROLES)
        if not lab.setup and not (directory / each.cwd).is_dir():
            raise ValueError(f"the cwd of {each.name} is not a directory: {directory / each.cwd}")
    # `url` must belong to a listed frontend. Otherwise the checks could kill the listed processes
    # while another, undisturbed store answers their requests, so every check would pass.
    frontends = [(each.host or host, each.port) for each in lab.process if each.role == "frontend"]
    if lab.process and (host, port) not in frontends:
        raise ValueError(f'url has port {port} of {host}, but no process with role "frontend" does')


def _validate_api(api: Api) -> None:
    one_of("api.body", api.body, "json", "form")
    for name, route, used, allowed in (
        ("lookup", api.lookup, PLACEHOLDER.findall(api.lookup), ["{item}"]),
        ("buy", api.buy, api.placeholders, ["{item}", "{quantity}", "{type}"]),
        ("order", api.order, PLACEHOLDER.findall(api.order), ["{number}"]),
    ):
        if route and not re.fullmatch("[A-Z]+ /[!-~]*", route):
            example = STANDARD["toys"][name]
            raise ValueError(f"api.{name} is {route!r}; use a method and a path, as in {example!r}")
        for each in used:
            one_of(f"a placeholder of api.{name}", each, *allowed)
        if route and allowed[0] not in used:
            raise ValueError(f"api.{name} is {route!r}; the request must contain {allowed[0]}")


def template(edition: str, design: str = "") -> str:
    """Return the commented lab.toml that `--init` writes. If `design` names a course design, the
    file has that design's items, ports and requests."""
    changed, preset = _DESIGNS.get(number_of(design), {}), find_edition(edition, design)
    values = {
        each.name: each.default for kind in (Lab, Api) for each in msgspec.structs.fields(kind)
    }
    values |= STANDARD[edition] | changed
    layout = (preset if design else find_edition("toys", "003")).processes
    specs = []
    for role in ("catalog", "order", "cache", "frontend"):
        ports = [each.port for each in layout if each.role == role]
        for number, port in enumerate(ports, 1):
            suffix, argument = (f"-{number}", f" {number}") if len(ports) > 1 else ("", "")
            specs.append(ProcessSpec(role + suffix, role, f"python {role}.py{argument}", port))
    text = Template(Path(__file__).with_name("template.toml").read_text("utf-8")).substitute(
        values,
        edition=edition,
        items=json.dumps([each.item for each in preset.items[: None if design else 3]]),
        fields=", ".join(f'{name} = "{value}"' for name, value in values["fields"].items()),
        types=json.dumps(values["types"]),
        port=specs[-1].port,
        name=specs[0].name,
        command=specs[0].command,
        catalog_port=specs[0].port,
        processes="".join(
            f'\n[[process]]\nname = "{each.name}"\nrole = "{each.role}"\n'
            f'command = "{each.command}"\nport = {each.port}\n'
            for each in specs[1:]
        ),
    )
    for key in changed:
        text = text.replace(f"# {key} = ", f"{key} = ")
    return text
