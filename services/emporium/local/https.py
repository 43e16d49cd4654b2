"""Finds and validates the HTTPS configuration of a local store.

The plain HTTP ports stay open on loopback, because the CLI uses them.
"""

import os
import ssl
from collections.abc import Mapping

from emporium.core.ops.certificate_files import load_pair
from emporium.core.ops.config.settings import LAST_PORT, SETTINGS
from emporium.local.errors import CommandLineError
from emporium.local.folder import StoreFolder
from emporium.local.layout import Plan

_FILES = {"HTTPS_CERT_FILE": "https.crt", "HTTPS_KEY_FILE": "https.key"}


def files(plan: Plan, folder: StoreFolder) -> dict[str, str]:
    """The certificate and key paths that a new process would use, by setting name. Explicit
    settings override the files in the data directory."""
    paths = {name: str(folder.root / file) for name, file in _FILES.items()}
    given = {name: text for name, text in plan.settings if name in _FILES}
    return {name: path for name, path in paths.items() if os.path.lexists(path)} | given


def offset(plan: Plan, folder: StoreFolder) -> int:
    """The offset of the HTTPS ports from the public ports; 0 without HTTPS."""
    text = dict(plan.settings).get("HTTPS_OFFSET", SETTINGS["https_offset"].default)
    return int(text) if files(plan, folder) else 0


def check(plan: Plan, folder: StoreFolder, environ: Mapping[str, str]) -> None:
    """Validate the HTTPS settings, certificate and ports. Raises CommandLineError."""
    plain = SETTINGS["plain_http"].variable
    if environ.get(plain, "").strip().lower() not in ("", "true"):
        raise CommandLineError(
            f"{plain} is {environ[plain]!r}, but `up` needs the plain ports, which are on loopback",
            "unset it, or run the services individually or with the Helm chart",
        )
    if not (found := files(plan, folder)):
        return
    if len(found) == 1:
        only = "".join(found.values())
        raise CommandLineError(
            f"HTTPS needs a certificate and a key, but has only {only}",
            "pass --https-cert-file and --https-key-file, or put https.crt and https.key in"
            f" {folder.root}",
        )
    for name in found.keys() - dict(plan.settings).keys():
        # The store's processes ignore a certificate or key that they find in the data directory if
        # it belongs to another user.
        if os.lstat(found[name]).st_uid != os.geteuid():
            raise CommandLineError(f"{found[name]} must belong to user ID {os.geteuid()}")
    cert, key = (found[name] for name in _FILES)
    try:
        load_pair(ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), cert, key)
    except (OSError, ValueError) as error:
        raise CommandLineError(
            f"{cert} and {key} must be a PEM certificate and its unencrypted key: {error}"
        ) from None
    users = {port: each.name for each in plan.endpoints for port in each.ports}
    for each in plan.endpoints:
        if (port := each.port + offset(plan, folder)) in users or port > LAST_PORT:
            why = f"is already used by {users[port]}" if port in users else f"exceeds {LAST_PORT}"
            raise CommandLineError(
                f"port {port} ({each.name} HTTPS) {why}", "choose another --https-offset"
            )
