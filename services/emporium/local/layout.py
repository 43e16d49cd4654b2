"""Plans the processes of a local store and their ports, without starting anything.

A **plan** is everything that `up` decides before it starts a process. It is saved in the run file,
run.json, so that `emporium start` runs a replica again with the same settings. An **endpoint** is
one process in the plan.

Ports count from a base (8000, `--port`, or a temporary store's free block): frontends 8000, 8010 …;
catalog 8001 to 8009; order 8011 to 8019; cache 8031. The internal port is 1000 higher, the health
port 2000 higher. A config file in the course designs' format (`type,ip:port`) sets the ports
instead. A group of two has no majority after a crash, so the plan adds a third voter and marks it
with a note.
"""

import ipaddress
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass
from typing import Any

from emporium.core.contracts.roles import GROUPS, ROLES
from emporium.core.ops.config.setting_kinds import Address
from emporium.local.errors import CommandLineError, LocalError

HOST = "127.0.0.1"
DEFAULT_COUNTS = {"frontend": 2, "catalog": 3, "order": 3}
BASE_PORT = 8000
INTERNAL_OFFSET, HEALTH_OFFSET = 1000, 2000
FIRST_OFFSET = {"frontend": 0, "catalog": 1, "order": 11, "cache": 31}
STEP = {"frontend": 10, "catalog": 1, "order": 1, "cache": 1}
MOST_FRONTENDS = 9
GROUP_SIZES = (1, 3, 5)
PAIR = 2  # a group of this size gets a third voter
LAST_PORT = 65_535 - HEALTH_OFFSET
CACHE_MODES = ("server", "frontend", "off")


@dataclass(frozen=True, slots=True)
class Endpoint:
    """One process of a plan: role, id and public address. The CLI shows `note` next to it."""

    role: str
    replica: int
    host: str
    port: int
    note: str = ""

    @property
    def name(self) -> str:
        """The role and the id, as in `emporium kill catalog-0`."""
        return f"{self.role}-{self.replica}"

    @property
    def address(self) -> str:
        """The process's public address, as HOST:PORT."""
        return str(Address(self.host, self.port))

    @property
    def url(self) -> str:
        """The base URL of the process's public port."""
        return f"http://{self.address}"

    @property
    def health_port(self) -> int:
        """The port of the process's status and metrics."""
        return self.port + HEALTH_OFFSET

    @property
    def health_address(self) -> str:
        """The address of the health port."""
        return str(Address(self.host, self.health_port))

    @property
    def ports(self) -> tuple[int, int, int]:
        """The public, the internal and the health port."""
        return self.port, self.port + INTERNAL_OFFSET, self.health_port


@dataclass(frozen=True, slots=True)
class Plan:
    """A local store's configuration. `settings` has further environment variables for its
    processes, named without the `EMPORIUM_` prefix."""

    edition: str
    cache_mode: str
    endpoints: tuple[Endpoint, ...]
    items_file: str = ""  # an absolute path, or empty for the edition's default items
    faults: bool = False
    settings: tuple[tuple[str, str], ...] = ()

    def of(self, role: str) -> tuple[Endpoint, ...]:
        """The endpoints of one role, in the order of their ids."""
        return tuple(endpoint for endpoint in self.endpoints if endpoint.role == role)

    def endpoint(self, name: str) -> Endpoint:
        """The endpoint with a name such as catalog-0. Raises LocalError if there is none."""
        for endpoint in self.endpoints:
            if endpoint.name == name:
                return endpoint
        names = ", ".join(endpoint.name for endpoint in self.endpoints)
        raise LocalError(f"unknown process {name!r}", f"choose one of: {names}")

    def counts(self) -> dict[str, int]:
        """The number of processes of each role."""
        return {role: len(self.of(role)) for role in ROLES}

    def modes(self) -> dict[str, str]:
        """The election modes that `settings` specifies, by role. Other groups use the default."""
        names = {f"{role.upper()}_MODE": role for role in GROUPS}
        return {names[name]: value for name, value in self.settings if name in names}

    def to_json(self) -> dict[str, Any]:
        """The plan as it is stored in the run file."""
        return asdict(self)

    @staticmethod
    def from_json(content: dict[str, Any]) -> Plan:
        """Parse the plan in a run file. Raises LocalError if it is invalid."""
        try:
            endpoints = tuple(Endpoint(**endpoint) for endpoint in content["endpoints"])
            settings = tuple((str(name), str(value)) for name, value in content["settings"])
            plan = Plan(**{**content, "endpoints": endpoints, "settings": settings})
        except (KeyError, TypeError, ValueError) as error:
            raise LocalError(f"run.json has an invalid plan: {error}") from None
        if not all(_is_valid(endpoint) for endpoint in endpoints):
            raise LocalError("run.json has an invalid plan: invalid endpoint role, ID or address")
        texts: tuple[Any, ...] = (plan.edition, plan.cache_mode, plan.items_file)
        if not all(isinstance(text, str) and "\0" not in text for text in texts):
            raise LocalError(
                "run.json has an invalid plan: edition, cache_mode and items_file must be strings"
            )
        return plan


def _is_valid(endpoint: Any) -> bool:
    """Whether an endpoint of a run file has a known role and a usable address."""
    numbers = type(endpoint.replica) is int and type(endpoint.port) is int
    if not numbers or not 0 < endpoint.port <= LAST_PORT:
        return False
    if endpoint.role not in ROLES or not isinstance(endpoint.host, str):
        return False
    return not Address(endpoint.host, endpoint.port).is_dns_name


def default_endpoints(
    counts: dict[str, int], host: str = HOST, base: int = BASE_PORT
) -> tuple[Endpoint, ...]:
    """Endpoints for `counts[role]` processes of each role, at the default offsets from `base`."""
    return tuple(
        Endpoint(role, replica, host, base + FIRST_OFFSET[role] + STEP[role] * replica)
        for role in ROLES
        for replica in range(counts.get(role, 0))
    )


def port_offsets(counts: dict[str, int]) -> list[int]:
    """The offsets of all of a store's ports from its base, for finding a free block."""
    return [port for endpoint in default_endpoints(counts, base=0) for port in endpoint.ports]


def check_counts(counts: dict[str, int]) -> None:
    """Raise CommandLineError for an unsupported number of replicas or frontends."""
    for role in GROUPS:
        if counts[role] not in (PAIR, *GROUP_SIZES):
            raise CommandLineError(
                f"--{role} {counts[role]}: a group must have 1, 3 or 5 replicas",
                "4 replicas tolerate no more failures than 3; a group of 2 is raised to 3",
            )
    if not 1 <= counts["frontend"] <= MOST_FRONTENDS:
        raise CommandLineError(
            f"--frontend {counts['frontend']}: must be from 1 to {MOST_FRONTENDS}"
        )


def with_third_voters(
    endpoints: Sequence[Endpoint], is_free: Callable[[str, int], bool]
) -> tuple[Endpoint, ...]:
    """Add a third voter to each group of two, on the next set of free ports."""
    result = list(endpoints)
    for role in GROUPS:
        group = [endpoint for endpoint in result if endpoint.role == role]
        if len(group) == PAIR:
            result.append(next_endpoint(result, role, is_free, note="added as third voter"))
    return in_order(result)


def next_endpoint(
    endpoints: Sequence[Endpoint], role: str, is_free: Callable[[str, int], bool], note: str = ""
) -> Endpoint:
    """A new endpoint for `role`, on the next free port above the role's existing ports, or above
    all public ports if the role has no endpoint yet."""
    host = endpoints[0].host
    used = {port for endpoint in endpoints for port in endpoint.ports}
    group = [endpoint for endpoint in endpoints if endpoint.role == role]
    highest = max(endpoint.port for endpoint in group or endpoints)
    for port in range(highest + 1, LAST_PORT + 1):
        endpoint = Endpoint(role, len(group), host, port, note)
        if not used & set(endpoint.ports) and all(is_free(host, each) for each in endpoint.ports):
            return endpoint
    raise LocalError(f"no free port above {highest} for {role}-{len(group)}")


def in_order(endpoints: Sequence[Endpoint]) -> tuple[Endpoint, ...]:
    """Sort the endpoints by role, then by id, which is how all tables list them."""
    return tuple(
        sorted(endpoints, key=lambda endpoint: (ROLES.index(endpoint.role), endpoint.replica))
    )


def config_endpoints(lines: Sequence[tuple[str, str, int, str]]) -> tuple[Endpoint, ...]:
    """Build endpoints from a config file's lines, each given as (role, host, port, "file:line").
    Each role's ids count from 0 in line order. Raises LocalError, which names the invalid line."""
    endpoints: list[Endpoint] = []
    users: dict[int, str] = {}
    for role, host, port, where in lines:
        if role not in ROLES:
            raise LocalError(
                f"{where}: unknown role {role!r}", f"choose one of: {', '.join(ROLES)}"
            )
        check_host(host, where)
        if not 1 <= port <= LAST_PORT:
            raise LocalError(f"{where}: port {port} must be from 1 to {LAST_PORT}")
        endpoint = Endpoint(role, sum(each.role == role for each in endpoints), host, port)
        for each in endpoint.ports:
            if each in users:
                raise LocalError(
                    f"{where}: port {each} of {endpoint.name} is already used by {users[each]}"
                )
            users[each] = endpoint.name
        endpoints.append(endpoint)
    return in_order(endpoints)


def check_config(endpoints: Sequence[Endpoint], name: str) -> None:
    """Raise LocalError unless a config file describes a complete store."""
    for role in ("frontend", *GROUPS):
        if not any(endpoint.role == role for endpoint in endpoints):
            raise LocalError(f"{name}: at least one {role} line is required")
    for role in GROUPS:
        count = sum(endpoint.role == role for endpoint in endpoints)
        if count not in (PAIR, *GROUP_SIZES):
            raise LocalError(f"{name}: found {count} {role} lines, expected 1, 2, 3 or 5")
    if sum(endpoint.role == "cache" for endpoint in endpoints) > 1:
        raise LocalError(f"{name}: at most one cache line is allowed")


def check_host(host: str, where: str) -> None:
    """Raise LocalError unless `host` is a loopback address: `up` runs everything on loopback."""
    if host == "localhost":
        return
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        raise LocalError(f"{where}: {host!r} is not an IP address") from None
    if not address.is_loopback:
        raise LocalError(
            f"{where}: {host} is not a loopback address",
            "use 127.0.0.1 or [::1]; to run on several machines, use the Helm chart",
        )


def with_cache(
    endpoints: Sequence[Endpoint], cache_mode: str, is_free: Callable[[str, int], bool]
) -> tuple[Endpoint, ...]:
    """Add a cache endpoint if cache mode `server` lacks one, and remove it in the other modes."""
    if cache_mode != "server":
        return tuple(endpoint for endpoint in endpoints if endpoint.role != "cache")
    if any(endpoint.role == "cache" for endpoint in endpoints):
        return tuple(endpoints)
    return in_order([*endpoints, next_endpoint(endpoints, "cache", is_free)])
