"""The processes and default settings of a store, which a course design may determine."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

from emporium.contracts.edition import ConfiguredProcess, Edition
from emporium.editions import designs, find_edition
from emporium.editions.design_names import number_of
from emporium.local.layout import Endpoint, check_config, config_endpoints, with_third_voters


@dataclass(frozen=True, slots=True)
class DesignLayout:
    """An edition with its processes, and the settings that apply unless an option overrides
    them."""

    edition: Edition
    endpoints: tuple[Endpoint, ...]

    @classmethod
    def of(cls, design: str) -> DesignLayout:
        """The layout of a design, by its name or number. Its ports may be in use."""
        edition = find_edition(designs()[number_of(design)], design)
        endpoints = endpoints_of(edition.processes, "the preset")
        return cls(edition, with_third_voters(endpoints, lambda _host, _port: True))

    @property
    def counts(self) -> dict[str, int]:
        """The number of processes by role, without the cache."""
        return Counter(each.role for each in self.endpoints if each.role != "cache")

    @property
    def cache_mode(self) -> str:
        """The edition's cache mode; otherwise `server` with a cache process, and `off` without."""
        has_cache = any(each.role == "cache" for each in self.endpoints)
        return self.edition.defaults.cache_mode or ("server" if has_cache else "off")

    @property
    def modes(self) -> dict[str, str]:
        """The election modes by role."""
        return {"order": self.edition.defaults.order_mode}

    @property
    def settings(self) -> tuple[tuple[str, str], ...]:
        """The other settings, named without the EMPORIUM_ prefix."""
        defaults = self.edition.defaults
        settings = {
            "DIALECT": defaults.dialect,
            "CACHE_ITEMS": defaults.cache_items,
            "ORDER_ACKNOWLEDGE": defaults.order_acknowledge,
        }
        return tuple((name, str(value)) for name, value in settings.items() if value)


def endpoints_of(lines: Sequence[ConfiguredProcess], name: str) -> tuple[Endpoint, ...]:
    """The endpoints of a preset or of the config file `name`. Raises LocalError unless they form a
    complete store."""
    endpoints = config_endpoints([(line.role, line.host, line.port, line.where) for line in lines])
    check_config(endpoints, name)
    return endpoints
