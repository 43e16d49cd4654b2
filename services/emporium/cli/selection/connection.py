"""Finds the URLs and the token for requests to the chosen store. Functions raise LocalError."""

import argparse
import os
import sys

from emporium.admin.ca_option import ca_file_of
from emporium.admin.upgrade import Frontends
from emporium.cli.selection import release
from emporium.cli.selection.options import TOKEN_VARIABLES, given_urls, is_remote, use_of
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import folder_of
from emporium.core.ops.config.token_files import token_to_send
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.launcher import Launcher
lazy from emporium.cli.selection.credentials import token_of
lazy from emporium.cli.selection.tunnel import Tunnel


def frontends_of(arguments: argparse.Namespace, role: str = "frontend") -> Frontends:
    """The URLs and token of the store's frontends, or of the replicas of `role`. With
    `--namespace`, this opens port-forwarding tunnels that last until the command ends."""
    source = token_source(arguments)
    if not is_remote(arguments):
        folder = folder_of(arguments)
        by_name = {each.name: each.url for each in Launcher.running(folder).plan.of(role)}
        own = vars(arguments).get("token_file")
        return Frontends(by_name, _read_token(own) if own else folder.token(), source)
    if urls := given_urls(arguments):
        token = _read_token(source, may_be_empty=use_of(arguments).role == "operator")
        return Frontends({url: url for url in urls}, token, source)
    if "tunneled" not in arguments:
        arguments.tunneled = _tunneled(arguments, role, source)
    tunneled: Frontends = arguments.tunneled
    return tunneled


def remote_urls(arguments: argparse.Namespace) -> list[str]:
    """Return the frontend URLs for `--url`, `--frontends` or `--namespace`. The list is empty for a
    local store."""
    if is_remote(arguments) and not given_urls(arguments):
        return list(frontends_of(arguments).urls.values())
    return given_urls(arguments)


def token_source(arguments: argparse.Namespace) -> str:
    """The location of the command's token, or an empty string. The token environment variables may
    name the files of a local store, so they do not apply with `--namespace`."""
    if path := vars(arguments).get("token_file"):
        return str(path)
    if not is_remote(arguments):
        return str(folder_of(arguments).token_file)
    if given_urls(arguments):
        variables = TOKEN_VARIABLES[: 1 if use_of(arguments).role == "operator" else None]
        return next(filter(None, map(os.environ.get, variables)), "")
    return arguments.tunneled.token_file if "tunneled" in arguments else ""


def _tunneled(arguments: argparse.Namespace, role: str, source: str) -> Frontends:
    token, ca_file = _read_token(source), ca_file_of(arguments) if arguments.ca_file else ""
    store = release.find(arguments)
    pods = release.running_pods(store, role)
    by_name, failures = {}, []
    # Any frontend can serve a request, so one tunnel is enough. Replicas get one tunnel each,
    # because the command must reach whichever replica is the leader.
    for only in [""] if role == "frontend" else [pod["metadata"]["name"] for pod in pods]:
        tunnel = Tunnel(store, role, ca_file, only)
        arguments.cleanup.callback(tunnel.close)
        try:
            tunnel.connect(pods)
            by_name[only or f"{store.namespace}/{store.store}"] = tunnel.url
        except LocalError as error:
            failures.append(error)
    if not by_name:
        raise failures[0]
    needed = use_of(arguments).role or ("read" if any(map(_is_private, pods)) else "")
    if needed and not token:
        try:
            token, source = token_of(store, pods[0], needed)
        except LocalError as error:
            # The request may still succeed: its route may be public, or accept an order's
            # idempotency key instead of a token.
            Console(sys.stderr).line(f"warning: continuing without a token: {error}", "yellow")
    return Frontends(by_name, token, source)


def _is_private(pod: release.Pod) -> bool:
    setting = {"name": "EMPORIUM_PRIVATE", "value": "true"}
    return any(setting in each.get("env", ()) for each in pod["spec"]["containers"])


def _read_token(path: str, *, may_be_empty: bool = False) -> str:
    if not path:
        return ""
    try:
        token = token_to_send(path)
    except (OSError, UnicodeError) as error:
        raise CommandLineError(f"cannot read the token file {path}: {error}") from None
    if not ((token or may_be_empty) and token.isascii() and token.isprintable()):
        raise CommandLineError(f"{path} must contain a token of ASCII characters")
    return token
