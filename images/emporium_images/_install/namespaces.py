"""Temporary namespaces, which are removed with everything that was installed in them."""

import contextlib
import json
import secrets
import shlex
from typing import Final

from emporium_images._install.target import QUERY_S, Target
from emporium_tools.errors import ToolError
from emporium_tools.programs import run
from emporium_tools.signals import deferred, uninterrupted

LABEL: Final = "emporium/temporary"
GONE_S: Final = 600
PROVISIONED: Final = "pv.kubernetes.io/provisioned-by"


class TemporaryNamespaces:
    """Each gets a label with a random value. Deletion selects by it, and so cannot reach a
    namespace that anyone else has created."""

    def __init__(self, context: str, release: str) -> None:
        self._context = context
        self._release = release
        self._id = secrets.token_hex(4)
        self._created: list[Target] = []

    def create(self, purpose: str) -> Target:
        """Create a namespace whose name begins with `purpose`. Raises ToolError."""
        name = f"{purpose}-{self._id}-{len(self._created) + 1}"
        target = Target(self._context, name, self._release)
        metadata = {"name": name, "labels": {LABEL: self._id}}
        manifest = json.dumps({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata})
        with deferred():
            self._created.append(target)  # a request that fails may still have had its effect
            run(target.kubectl("create", "--filename=-"), QUERY_S, stdin=manifest.encode())
        return target

    def vacate(self, target: Target) -> None:
        """Begin to remove a namespace that `create` has returned, and wait until its pods have made
        room for the next store. Raises ToolError."""
        _say(f"Removing the namespace {target.namespace} ...")
        run(target.kubectl("delete", "namespace", target.namespace, "--wait=false"), QUERY_S)
        run(target.kubectl("delete", "pods", "--all", "--grace-period=1"), GONE_S)

    def remove_all(self) -> None:
        """Remove the namespaces and their volumes, and wait until they are gone. Signals do not
        interrupt this. Raises ToolError."""
        if not self._created:
            return
        target = self._created[-1]
        delete = ["kubectl", "--context", self._context, "delete", "namespaces"]
        delete.append(f"--selector={LABEL}={self._id}")
        with uninterrupted():
            _say("Removing the temporary namespaces and their volumes ...")
            try:
                run(delete, GONE_S)
                self._remove_volumes(target)
            except ToolError as error:
                raise ToolError(
                    f"the clean-up failed: {error}",
                    f"run `{shlex.join(delete)}`, and delete the volumes that they had claimed",
                ) from None
        self._created.clear()

    def _remove_volumes(self, target: Target) -> None:
        """A storage class may retain volumes. Changing the policy makes the provisioner delete the
        disk too. Volumes that an administrator has created are left alone."""
        namespaces = {each.namespace for each in self._created}
        volumes = {
            f"persistentvolume/{each['metadata']['name']}": each["spec"]
            for each in target.get("persistentvolumes") or []
            if each["spec"].get("claimRef", {}).get("namespace") in namespaces
            and PROVISIONED in each["metadata"].get("annotations", {})
        }
        patch = '--patch={"spec":{"persistentVolumeReclaimPolicy":"Delete"}}'
        for name, spec in volumes.items():
            if spec["persistentVolumeReclaimPolicy"] != "Delete":
                run(target.kubectl("patch", name, patch), QUERY_S)
        for name in volumes:  # one at a time, because a volume may be gone already
            run(target.kubectl("wait", "--for=delete", f"--timeout={GONE_S}s", name), GONE_S)


def _say(text: str) -> None:
    with contextlib.suppress(OSError):  # the terminal may be gone
        print(text, flush=True)
