"""Asks the nodes' containerd for their images. A node's status lags, and lists only 50 images."""

import json
from collections.abc import Sequence

from emporium_tools import _parallel
from emporium_tools.errors import ToolError
from emporium_tools.programs import Words, run

ASK_S = 20


def common_images(nodes: Sequence[Words], names: Sequence[str]) -> dict[str, set[str]]:
    """The IDs of each name's image, given each node's `ctr` command. Depending on its store, a
    builder identifies an image by the digest of its manifest or of its configuration.

    The result is empty unless all nodes answer, and have the same unpacked image for every name."""
    if not nodes:
        return {}
    try:
        with _parallel.pool() as pool:
            first, *others = pool.map(lambda ctr: _manifests(ctr, names), nodes)
            if set(first) != set(names) or any(other != first for other in others):
                return {}
            digests = set(first.values())
            found = pool.map(lambda digest: _ids(nodes[0], digest), digests)
            ids = dict(zip(digests, found, strict=True))
    except ToolError, ValueError:
        return {}
    return {name: ids[digest] for name, digest in first.items()}


def _manifests(ctr: Words, names: Sequence[str]) -> dict[str, str]:
    """The digests by name. An interrupted import leaves images that are not unpacked."""
    table = run([*ctr, "images", "check", *(f'name=="{name}"' for name in names)], ASK_S).decode()
    # REF TYPE DIGEST STATUS SIZE UNPACKED; the status and the size have several words.
    rows = [line.split() for line in table.splitlines()]
    return {row[0]: row[2] for row in rows if row[3:][-1:] == ["true"]}


def _ids(ctr: Words, digest: str) -> set[str]:
    manifest = json.loads(run([*ctr, "content", "get", digest], ASK_S))
    return {digest, manifest.get("config", {}).get("digest", digest)}  # an index has no config
