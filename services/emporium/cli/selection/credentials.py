"""Reads tokens and the CA from a pod's Secrets and ConfigMaps. Functions raise LocalError."""

import base64
import json
import ssl
import tempfile
from collections.abc import Iterator

from emporium.admin.backup.pods import Pods
from emporium.cli.selection.options import ROLES
from emporium.cli.selection.release import Pod
from emporium.client._transports.tls import verifying_context
from emporium.core.ops.config.token_files import token_to_send
from emporium.local.errors import LocalError


def token_of(release: Pods, pod: Pod, role: str) -> tuple[str, str]:
    """The least privileged token that has the access of `role`, and its location. More privileged
    tokens are tried too, because a user-supplied Secret may have only the operator token."""
    for key in (f"{each}-token" for each in ROLES[ROLES.index(role) :]):
        # During a token rotation, the pod mounts the Secret key `ROLE-token-accepted`, which has
        # the old and the new token, at the path `ROLE-token`. `_mounted` therefore finds the Secret
        # by that path, but still reads its key `ROLE-token`, which has the token that clients send.
        for source, content in _mounted(release, pod, "secrets", key):
            try:
                if token := token_to_send(source, content):
                    return token, source
            except UnicodeError as error:
                raise LocalError(f"cannot read {source}: {error}") from None
    raise LocalError(f"the Secrets of {release.store} have no token")


def trust_of(release: Pods, pod: Pod) -> ssl.SSLContext:
    """Return a TLS context that trusts the CA certificate that `pod` mounts."""
    try:
        _, content = next(_mounted(release, pod, "tls", "ca.crt"), ("", b""))
        with tempfile.NamedTemporaryFile(buffering=0, suffix="-ca.crt") as file:
            file.write(content)
            return verifying_context(file.name)
    except (LocalError, ValueError) as error:
        raise LocalError(f"cannot read the store's CA: {error}", "pass --ca-file FILE") from None


def _mounted(release: Pods, pod: Pod, volume: str, key: str) -> Iterator[tuple[str, bytes]]:
    """Yield the location and content of `key` in each Secret or ConfigMap of the pod's `volume`."""
    found: Pod = next((each for each in pod["spec"]["volumes"] if each["name"] == volume), {})
    for source in found.get("projected", {}).get("sources", [found]):
        kind = "secret" if "secret" in source else "configMap"
        reference = source.get(kind, {})
        name = reference.get("name") or reference.get("secretName")
        if name and key in ([each["path"] for each in reference.get("items", ())] or [key]):
            data = json.loads(release.run("get", kind.lower(), name, "-o", "json")).get("data", {})
            if text := data.get(key):
                content = base64.b64decode(text) if kind == "secret" else text.encode()
                yield f"the key {key} of {kind.lower()}/{name}", content
