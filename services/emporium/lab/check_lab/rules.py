"""Applies a grader's rules file to each student's lab file, which configures the checks.

A student's file then determines only how to start the store and how to send requests to it.
"""

from pathlib import Path
from typing import Any, Final
from urllib.parse import urlsplit

import msgspec

from emporium.core.contracts.roles import ROLES
from emporium.core.http.web.cross_site import is_loopback
from emporium.lab.check_lab import lab_file
from emporium.lab.check_lab.lab_file import Lab, one_of
from emporium.lab.check_lab.transport import address_of

_STARTUP: Final = ("url", "setup", "process")
_FROM_STUDENT: Final = (*_STARTUP, "items", "api")
"""The settings taken from the student's file. All others, including any that a later release adds,
come from the grader."""


class _Counts(msgspec.Struct):
    replicas: dict[str, lab_file.Positive] = {}


class Rules:
    """A parsed rules file. The constructor and `apply` raise FileError."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._table = table = lab_file.read_table(path)
        allowed = [each for each in Lab.__struct_fields__ if each not in _STARTUP]
        with lab_file.blaming(path):
            for key in table:
                one_of("a setting of the rules", key, *allowed, "replicas")
            one_of("lab", table.get("lab", ""), *lab_file.LABS)
            replicas = msgspec.convert(table, _Counts).replicas
            table.pop("replicas", None)
            for role in replicas:
                one_of("a role in replicas", role, *ROLES)
            self._usual = lab_file.parse({"url": "http://localhost", "items": [1]} | table, path)
        self._books = self._usual.edition == "bookstore"
        self._counts = {"frontend": 1, "catalog": 1, "order": 1}
        if self._usual.lab != "microservices":
            self._counts |= {"catalog": 2, "order": 2} if self._books else {"order": 3}
        self._counts |= replicas

    def apply(self, path: Path) -> tuple[Lab, list[str], list[str]]:
        """Merge a student's file with the rules. Returns the resulting settings, the names of the
        student's ignored settings, and the departures from the assignment that the grader must
        judge."""
        table = lab_file.read_table(path)
        with lab_file.blaming(path):
            if not isinstance(api := table.pop("api", {}), dict):
                raise msgspec.ValidationError(f"api is {api!r}; use a line [api]")
            kept = {key: value for key, value in api.items() if self._is_format(key, value)}
            own = {key: table[key] for key in _FROM_STUDENT if key in table}
            lab = lab_file.parse(
                own | self._table | {"api": kept | self._table.get("api", {})}, path
            )
            self._require_complete_lab(lab, path.parent)
        ignored = [key for key in _differing(table, lab) if key not in _STARTUP]
        ignored += [f"api.{key}" for key in _differing(api, lab.api)]
        unusual = [f"api.{key}" for key in _differing(api, self._usual.api)]
        unusual += ["url"] if urlsplit(lab.url).path.strip("/") else []
        unusual += [
            f"the extra {role} processes"
            for role in ROLES
            if len(lab.names(role)) > self._counts.get(role, 0)
        ]
        return lab, ignored, [each for each in unusual if each not in ignored]

    def _is_format(self, key: str, value: object) -> bool:
        """Whether an `[api]` setting only describes the store's format, and weakens no check."""
        return {
            "max_quantity": False,
            "order": value != "",
            "first_order": value in (0, 1),
            # Only a bookstore may define its own phrases for success and failure. The other
            # assignments require order numbers and a fixed format for errors.
            "accepted": self._books,
            "rejected": self._books,
        }.get(key, True)

    def _require_complete_lab(self, lab: Lab, directory: Path) -> None:
        for role, count in self._counts.items():
            if (found := len(lab.names(role))) < count:
                raise ValueError(
                    f'the rules need {count} [[process]] of role "{role}", not {found}'
                )
        for host in (address_of(lab.url)[0], *(each.host for each in lab.process if each.host)):
            if not is_loopback(host):
                raise ValueError(f"a host is {host!r}; the rules allow only loopback, as 127.0.0.1")
        if not lab.runs_within(directory):
            raise ValueError("each cwd must be a relative path within the directory of this file")
        needed, used = {*self._usual.api.placeholders}, {*lab.api.placeholders}
        if not needed <= used <= needed | {"{quantity}"}:
            raise ValueError(
                f"a purchase contains {', '.join(sorted(used))};"
                f" the rules need {', '.join(sorted(needed))} in api.buy or api.fields"
            )


def _differing(table: dict[str, Any], settings: msgspec.Struct) -> list[str]:
    plain = msgspec.json.decode(msgspec.json.encode(settings))  # converts tuples to lists
    return [key for key, value in table.items() if value != plain.get(key)]
