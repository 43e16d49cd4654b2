"""`catalog`, `order`, `frontend` and `cache`: run one process of a store in the foreground.

The options are generated from the settings table: `--cache-mode off` is EMPORIUM_CACHE_MODE=off,
and overrides the environment. The preset that `--like` names supplies the remaining settings. The
service replaces this process with `exec`, so it receives the signals and sets the exit code.
"""

import argparse
import os
import sys
import time
from pathlib import Path
from typing import Any, Final

from emporium.admin.inspect.standalone import DEFAULT_ROOT, formed_mode, prepare_directory
from emporium.admin.local_store.environment import check_settings, preset_environment
from emporium.cli.shared.console import Console
from emporium.cli.shared.option_groups import COURSE, SHORT_USAGE, TOPICS, topic_of
from emporium.cli.shared.options import Commands
from emporium.cli.shared.setting_options import add_setting, option_of
from emporium.core.contracts.roles import GROUPS, ROLES
from emporium.core.ops.config.setting_kinds import PREFIX, Setting
from emporium.core.ops.config.settings import (
    RECORDS,
    SETTINGS,
    ReplicaSettings,
    Settings,
    settings_of,
)
from emporium.editions.design_names import PRESETS
from emporium.local import ports
from emporium.local.errors import LocalError
from emporium.local.launcher import SERVE

ID: Final[Setting[Any]] = SETTINGS["replica"]
DATA_DIR: Final[Setting[Any]] = SETTINGS["data_dir"]
PORT_WAIT_S: Final = 4.0
"""How long to wait for a taken port, because a process that was just stopped may still hold it."""
_VIEWERS: Final = {"catalog": "items", "order": "orders"}


def register(commands: Commands) -> None:
    """Add the parser of each role."""
    for role in ROLES:
        parser = commands.add_parser(
            role,
            usage=SHORT_USAGE,
            epilog="Options override environment variables: --cache-mode overrides"
            " EMPORIUM_CACHE_MODE, and so on. Both override --like.",
        )
        groups = {title: parser.add_argument_group(title) for title in TOPICS}
        for field, setting in settings_of(RECORDS[role]).items():
            if field != "role":
                aliases = ["--data"] if field == "data_dir" else []
                add_setting(groups[topic_of(setting)], setting, *aliases)
        groups[COURSE].add_argument(
            "--like",
            choices=PRESETS,
            help="take the addresses, items, mode, cache and dialect from this design (default:"
            " none)",
        )
        parser.set_defaults(run=serve)


def serve(arguments: argparse.Namespace, _console: Console) -> int:
    """Replace this process with the service. Without `--data`, a replica keeps its data in
    `./data/ROLE-ID`. Raises CommandLineError for inconsistent settings, and LocalError for a port
    that is taken."""
    role: str = arguments.command
    options = {name: text for name, text in vars(arguments).items() if name.startswith(PREFIX)}
    given = {name: text for name, text in options.items() if text is not None}
    designed = preset_environment(arguments.like) if arguments.like else {}
    environ = designed | os.environ | given
    if role in GROUPS and not environ.get(DATA_DIR.variable):
        replica = ID.kind.parse(environ.get(ID.variable) or ID.default)
        environ[DATA_DIR.variable] = str(DEFAULT_ROOT / f"{role}-{replica}")
    mode = f"{PREFIX}{role.upper()}_MODE"
    if role in GROUPS and mode in designed and mode not in os.environ | given:
        # A group keeps its mode, which may be that of an earlier release's preset.
        environ[mode] = formed_mode(Path(environ[DATA_DIR.variable])) or designed[mode]
    names = {each.variable: option_of(each) for each in SETTINGS.values()}
    from_outside = {name for name in names if environ.get(name) and not given.get(name)}
    found = check_settings(environ, role, {n: o for n, o in names.items() if n not in from_outside})
    _check_ports(found)
    if isinstance(found, ReplicaSettings):
        try:
            prepare_directory(found, arguments.like or "")
        except OSError as error:
            # Only warn: the replica itself decides at startup whether the directory is usable.
            Console(sys.stderr).line(f"emporium: cannot prepare {found.data_dir}: {error.strerror}")
    os.execve(SERVE[0], [*SERVE, role], environ)  # noqa: S606 (no shell is wanted)


def _check_ports(found: Settings) -> None:
    """Raise LocalError if the service cannot listen on one of its ports."""
    has_peers = found.role != "frontend" or len(found.frontend) > 1
    deadline = time.monotonic() + PORT_WAIT_S
    for use, port, is_used in (
        ("", found.port, found.plain_http),
        (" HTTPS", found.https_port, bool(found.https_cert_file)),
        (" internal", found.internal_port, has_peers),
        (" health", found.health_port, True),
    ):
        if not is_used:
            continue
        while not ports.is_free(found.host, port) and time.monotonic() < deadline:
            time.sleep(0.1)
        if why := ports.refusal(found.host, port):
            viewer = _VIEWERS.get(found.role, "status")
            raise LocalError(
                f"port {port} ({found.name}{use}) {why}",
                f"this command starts a process, so free the port or pass --port N; to look at a"
                f" running store, use `emporium {viewer}`",
            )
