"""`token add`, `list`, `revoke` and `archive`: a token for each person or program."""

import argparse
import json
import secrets
import sys
import time
from pathlib import Path

from emporium.admin import audit_files
from emporium.admin.local_store.description import store_in
from emporium.admin.token_edits import holders_in, with_token, without_token
from emporium.admin.token_stores import Edit, TokenFile, TokenSecret
from emporium.cli.selection.options import KUBERNETES, Use, declare
from emporium.cli.selection.release import release_of
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_json, folder_of
from emporium.cli.shared.usage import did_you_mean
from emporium.core.ops.config import named_tokens
from emporium.core.ops.config.named_tokens import NAME_RULE, RELOAD_MS, ROLES
from emporium.core.ops.config.token_files import archive_token, read_tokens
from emporium.core.ops.paths import exists
from emporium.local.errors import CommandLineError, LocalError


def register(commands: Commands) -> None:
    """Add the parsers."""
    group = commands.add_parser("token")
    actions = group.add_subparsers(title="actions", metavar="ACTION", dest="action", required=True)
    add = actions.add_parser(
        "add",
        help="create a token and print it",
        description="Create a token and print it once. Only its hash is stored.",
    )
    add.add_argument("name", metavar="NAME", help="the person or program that gets the token")
    add.add_argument(
        "--role", choices=ROLES, required=True, help="access that the token grants (required)"
    )
    listing = actions.add_parser(
        "list", help="list names and roles", description="List the named tokens and their roles."
    )
    add_json(listing)
    revoke = actions.add_parser(
        "revoke", help="revoke a token", description="Revoke a token, and end its open polls."
    )
    revoke.add_argument("name", metavar="NAME", help="name of the token")
    for parser, run in ((add, _add), (listing, _list), (revoke, _revoke)):
        declare(parser, Use(writes=parser is not listing, unless=("file",)), "data", *KUBERNETES)
        parser.add_argument(
            "--file", metavar="FILE", type=Path, help="tokens file (default: that of the store)"
        )
        parser.set_defaults(run=run)
    archive = actions.add_parser(
        "archive",
        help="print the token for an archiver",
        description="Derive the archive token, for `emporium archive --archive-token-file`.",
    )
    archive.add_argument("file", metavar="FILE", help="the store's operator token file")
    archive.set_defaults(run=_archive)


def _archive(arguments: argparse.Namespace, console: Console) -> int:
    try:
        tokens = read_tokens(arguments.file)
    except (OSError, UnicodeError) as error:
        raise LocalError(f"cannot read {arguments.file}: {error}") from None
    if not tokens:
        raise LocalError(f"{arguments.file} has no token")
    for token in tokens:
        console.line(archive_token(token))
    return 0


def _add(arguments: argparse.Namespace, console: Console) -> int:
    name, role, token = arguments.name, arguments.role, secrets.token_hex(32)
    if not named_tokens.is_name(name):
        raise CommandLineError(f"invalid name {name!r}: {NAME_RULE}")
    store = _store(arguments)
    _change(arguments, store, lambda text: with_token(store, text, name, role, token))
    console.line(token)
    Console(sys.stderr).line(f"Added {name} ({role}). This token is shown only once. {store.DELAY}")
    return 0


def _list(arguments: argparse.Namespace, console: Console) -> int:
    store = _store(arguments)
    rows = [(each.name, each.role) for _, each in sorted(holders_in(store, store.read()).items())]
    if arguments.json:
        console.line(json.dumps([{"name": name, "role": role} for name, role in rows]))
    elif rows:
        console.table(("name", "role"), rows, indent="")
    else:
        console.line(f"There are no named tokens in {store}.")
    return 0


def _revoke(arguments: argparse.Namespace, console: Console) -> int:
    name, store = arguments.name, _store(arguments)
    if name in ROLES:
        raise LocalError(f"{name} is a shared token", f"to revoke it, replace {name}-token")

    rest: list[str] = []

    def removed(text: str) -> list[str]:
        if (kept := without_token(text, name)) is None:
            near = did_you_mean(name, [each.name for each in holders_in(store, text).values()])
            raise LocalError(f"there is no token named {name!r} in {store}{near}")
        rest[:] = kept
        return rest

    _change(arguments, store, removed)
    console.line(f"Revoked {name}. {store.DELAY}")
    # Validate the remaining lines only now, so that an invalid line is reported but cannot prevent
    # the revocation.
    holders_in(store, "\n".join(rest))
    return 0


def _change(arguments: argparse.Namespace, store: TokenFile | TokenSecret, edit: Edit) -> None:
    store.change(edit)
    if not (arguments.file or arguments.namespace):
        done = "added" if arguments.action == "add" else "revoked"
        rank = {"rank": arguments.role} if "role" in arguments else {}
        audit_files.record(folder_of(arguments), done, holder=arguments.name, **rank)
        # Wait for the store to reload its tokens, so that a script's next request sees the change.
        time.sleep(2 * RELOAD_MS / 1000)


def _store(arguments: argparse.Namespace) -> TokenFile | TokenSecret:
    if arguments.file:
        if arguments.namespace or arguments.data:
            raise CommandLineError("--file cannot be combined with --data or --namespace")
        if arguments.action != "add" and not exists(arguments.file):
            raise LocalError(f"{arguments.file} does not exist")
        return TokenFile(arguments.file)
    if release := release_of(arguments):
        return TokenSecret(release)
    if not (folder := folder_of(arguments)).token():
        store_in(folder)
    return TokenFile(folder.root / named_tokens.FILE_NAME)
