"""Stores named tokens in a local file or a Kubernetes Secret.

Concurrent changes never undo each other. Methods raise LocalError.
"""

import base64
import contextlib
import fcntl
import json
import os
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

from emporium.core.ops.config.named_tokens import FILE_NAME, read_text, text_of
from emporium.core.ops.files import replace_file
from emporium.local.errors import LocalError
lazy from emporium.admin.backup.pods import Pods

Edit = Callable[[str], list[str]]


class TokenFile:
    """A file on this machine."""

    DELAY: Final = "Running processes apply the change within 5 s."

    def __init__(self, path: Path) -> None:
        self._path = Path(os.path.realpath(path))

    def __str__(self) -> str:
        return str(self._path)

    def read(self) -> str:
        """The current contents of the token file."""
        try:
            return read_text(self._path)
        except (OSError, ValueError) as error:
            raise LocalError(f"cannot read {self}: {error}") from None

    def change(self, edit: Edit) -> None:
        """Rewrite the file with the lines that `edit` returns for its current text. An existing
        file keeps its owner and mode. A new file gets those of the operator token's file, so that
        the store's processes can read it."""
        models = (self._path, self._path.with_name("operator-token"))
        try:
            directory = os.open(self._path.parent, os.O_RDONLY)
            try:
                fcntl.flock(directory, fcntl.LOCK_EX)
                like = next((each.stat() for each in models if each.exists()), None)
                replace_file(self._path, _text(edit(self.read())), like)
            finally:
                os.close(directory)
        except OSError as error:
            raise LocalError(f"cannot write {self}: {error.strerror}") from None


class TokenSecret:
    """The Secret that a Helm release mounts. Helm does not manage it, so `helm rollback` cannot
    bring back a revoked token."""

    DELAY: Final = "Pods usually apply the change within seconds, but kubelet may take 2 minutes."

    def __init__(self, pods: Pods) -> None:
        self._pods = pods
        volumes = pods.statefulset("frontend")["spec"]["template"]["spec"]["volumes"]
        names = [
            source["secret"]["name"]
            for volume in volumes
            for source in volume.get("projected", {}).get("sources", ())
            if {"key": FILE_NAME, "path": FILE_NAME} in source.get("secret", {}).get("items", ())
        ]
        if not names:
            raise LocalError(f"{pods.store} does not mount named tokens", "upgrade its chart")
        self._name: str = names[0]

    def __str__(self) -> str:
        return f"the Secret {self._name}"

    def read(self) -> str:
        """The current contents of the token file in the Secret."""
        return _decoded(self._get())

    def change(self, edit: Edit) -> None:
        """Rewrite the Secret's token file with the lines that `edit` returns for its current text.
        Retries if the API server reports a concurrent change."""
        empty = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": self._name}}
        secret = self._get()
        while True:
            text = _text(edit(_decoded(secret)))
            data = secret.get("data", {}) | {FILE_NAME: base64.b64encode(text.encode()).decode()}
            wanted = json.dumps((secret or empty) | {"data": data})
            try:
                self._pods.run("replace" if secret else "create", "-f", "-", given=wanted)
                break
            except LocalError:
                before, secret = secret, self._get()
                if secret == before:
                    raise
                if _decoded(secret) == text:  # the write succeeded, but its response was lost
                    break
        # A change of a pod makes kubelet refresh its volumes now, instead of at its next sync.
        with contextlib.suppress(LocalError):
            marker = f"emporium/tokens-changed={os.urandom(4).hex()}"
            self._pods.run("annotate", "pods", "--overwrite", "-l", self._pods.selector(), marker)

    def _get(self) -> dict[str, Any]:
        found = self._pods.run("get", "secret", self._name, "--ignore-not-found", "-o", "json")
        return dict(json.loads(found or "{}"))


def _decoded(secret: dict[str, Any]) -> str:
    return text_of(base64.b64decode(secret.get("data", {}).get(FILE_NAME, "")))


def _text(lines: list[str]) -> str:
    return "".join(f"{line}\n" for line in lines)
