"""Declares and validates the options that select a store, such as `--data` and `--url`."""

import argparse
import os
import re
import sys
from dataclasses import dataclass
from typing import Any, Final

from emporium.admin.ca_option import VARIABLE as CA_VARIABLE
from emporium.cli.shared.console import Console
from emporium.core.ops.config.store_variable import STORE_VARIABLE
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.folder import default_root
lazy from emporium.client.addresses import frontends


class _NotGiven(str):
    """An empty default that can be distinguished from an explicitly empty argument."""

    __slots__ = ()


_NOT_GIVEN: Final = _NotGiven()
TITLE: Final = "store options"
KUBERNETES: Final = ("namespace", "store", "context")
ROUTES: Final = ("data", "url", *KUBERNETES, "ca_file")
ROLES: Final = ("read", "sell", "manage", "operator")
"""The roles of tokens. Each includes the access of those before it."""
TOKEN_VARIABLES: Final = tuple(f"EMPORIUM_{role.upper()}_TOKEN_FILE" for role in reversed(ROLES))
ONE_URL: Final = {
    "action": "store",
    "default": _NOT_GIVEN,
    "help": "URL of one frontend (default: none)",
}
"""Overrides `--url` for commands that use one URL. If it is repeated, the last value applies."""


@dataclass(frozen=True, slots=True)
class Use:
    """What a command does with its store."""

    role: str = ""  # the least privileged token role that suffices; empty if no token is needed
    writes: bool = True
    replaces_data: bool = False
    unless: tuple[str, ...] = ()  # if any of these arguments is given, the command uses no store


def declare(parser: argparse.ArgumentParser, use: Use, *names: str, **own: dict[str, Any]) -> None:
    """Add the store options in `names` as one `--help` section. `own` maps an option's name to
    keyword arguments that override its defaults for `add_argument`."""
    group, table = parser.add_argument_group(TITLE), _table()
    if use.replaces_data:
        table["data"]["help"] = (
            f"data directory of the store; required to replace data while ${STORE_VARIABLE} is set"
            f" (default: {_default_directory()})"
        )
    for name in names:
        details = table[name] | own.get(name, {})
        group.add_argument(*details.pop("short", ()), flag(name), **details)
    parser.set_defaults(store_use=use)


def add_routes(
    parser: argparse.ArgumentParser, role: str, *, writes: bool = True, **own: dict[str, Any]
) -> None:
    """Add the store options of a command that calls the HTTP API. `role` is the token role that its
    requests need, or empty if they need no token."""
    declare(parser, Use(role, writes and role in ROLES[1:]), *ROUTES, "token_file", **own)


def flag(name: str) -> str:
    """The long option for an argparse `dest`, such as `--ca-file` for `ca_file`."""
    return f"--{name.replace('_', '-')}"


def _table() -> dict[str, dict[str, Any]]:
    return {
        "data": {
            "metavar": "DIR",
            "default": _NOT_GIVEN,
            "help": f"data directory of the store (default: ${STORE_VARIABLE}, or"
            f" {_default_directory()})",
        },
        "url": {
            "action": "append",
            "help": "URL of a frontend; repeatable for failover (default: none)",
        },
        "frontends": {"type": _addresses, "metavar": "HOST:PORT,…"},
        "namespace": {
            "short": ["-n"],
            "help": "Kubernetes namespace of the store, reached with kubectl (default: none)",
        },
        "store": {
            "metavar": "NAME",
            "help": "prefix of the store's StatefulSet names, as in NAME-catalog (default: the"
            " only store in the namespace)",
        },
        "context": {
            "metavar": "NAME",
            "help": "kubeconfig context for --namespace (default: the current context)",
        },
        "ca_file": {
            "metavar": "FILE",
            "help": "PEM file with the CA that verifies the store; with it, only HTTPS is used"
            f" (default: with --namespace, the store's CA; otherwise ${CA_VARIABLE}, or the public"
            " CAs)",
        },
        "token_file": {
            "metavar": "FILE",
            "help": "file with the token to send (default: the data directory's operator token;"
            " with --namespace, the weakest sufficient token in the store's Secret; with --url,"
            f" the first of ${', $'.join(TOKEN_VARIABLES)})",
        },
    }


def _default_directory() -> str:
    try:
        return str(default_root()).replace("%", "%%")
    except LocalError:
        return "none, because the home directory is unknown"


def _addresses(text: str) -> list[str]:
    """Validate addresses without normalizing them, since their scheme depends on `--ca-file`."""
    frontends(text)
    return text.split(",")


def use_of(arguments: argparse.Namespace) -> Use:
    """Return the `Use` that the command passed to `declare`."""
    use: Use = arguments.store_use
    return use


def given_urls(arguments: argparse.Namespace) -> list[str]:
    """The values of `--url` or `--frontends`."""
    urls = vars(arguments).get("url") or vars(arguments).get("frontends") or []
    return [urls] if isinstance(urls, str) else urls


def is_remote(arguments: argparse.Namespace) -> bool:
    """Whether the store is at a URL or in a Kubernetes namespace. Raises CommandLineError if the
    store options are invalid or conflict."""
    given = vars(arguments)
    for name in KUBERNETES:
        if (value := given.get(name)) is None:
            continue
        # Reject an empty value, so that `--namespace "$UNSET"` cannot select another store.
        if not value:
            raise CommandLineError(f"{flag(name)} must not be empty")
        if name != "context" and not re.fullmatch(r"[a-z0-9][a-z0-9.-]*", value):
            raise CommandLineError(f"{flag(name)} {value!r} must be a name of a-z 0-9 . -")
        if not given.get("namespace"):
            raise CommandLineError(f"{flag(name)} needs --namespace")
    remote = [flag(name) for name in ("url", "frontends", "namespace") if given.get(name)]
    # --data conflicts with a remote store, with two exceptions: --frontends overrides it, and
    # `pods` needs both, because it copies between a namespace and a directory.
    local = given.get("data") and not given.get("frontends") and given.get("command") != "pods"
    if len(chosen := [*remote, *(["--data"] if local else [])]) > 1:
        raise CommandLineError(f"{' and '.join(chosen)} cannot be combined")
    if given.get("ca_file") and not remote:
        raise CommandLineError("--ca-file needs --url or --namespace")
    return bool(remote)


def apply_variable(arguments: argparse.Namespace) -> None:
    """Take `--data` from the environment if no option chooses a store. Raises CommandLineError."""
    given, use, directory = vars(arguments), use_of(arguments), os.environ.get(STORE_VARIABLE)
    chosen = is_remote(arguments) or given.get("data") != ""
    if chosen or not directory or any(given.get(name) is not None for name in use.unless):
        return
    for name in ("data", "url"):
        if given.get(name) == "" and given[name] is not _NOT_GIVEN:
            raise CommandLineError(f"{flag(name)} must not be empty while {STORE_VARIABLE} is set")
    # `restore --if-exists` is exempt, because it never replaces an existing store.
    if use.replaces_data and not given.get("if_exists"):
        raise CommandLineError(
            f"this command replaces data, so it does not use {STORE_VARIABLE}={directory}",
            "nothing was changed; name the store with --data DIR",
        )
    if use.writes:
        Console(sys.stderr).line(f"Using {directory} from {STORE_VARIABLE}.", "dim")
    arguments.data = directory
