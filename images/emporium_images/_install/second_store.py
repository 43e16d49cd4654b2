"""Lets one test Job use a second release of its namespace.

The Job's Role covers all pods of the namespace. The Job still lacks the second store's settings and
operator token, and the NetworkPolicies' permission to connect.
"""

import json
from typing import Final

from emporium_images._install import scenario_job
from emporium_images._install.target import Object, Target

SECRETS: Final = "secrets"
"""The volume with the operator token."""
MOUNT: Final = "/etc/emporium/second-store"


def admit(job: Object, permissions: list[Object], second: Target, variable: str) -> None:
    """Extend a rendered Job and its permissions. The environment `variable` gets the environment of
    the second store's own Job, as a JSON object. Raises ToolError."""
    own_job, own_permissions = scenario_job.render(second, ())
    pod, own_pod = (each["spec"]["template"] for each in (job, own_job))
    container, own_container = (each["spec"]["containers"][0] for each in (pod, own_pod))

    (volume,) = (each for each in own_pod["spec"]["volumes"] if each["name"] == SECRETS)
    pod["spec"]["volumes"].append(volume | {"name": "second-store"})
    container["volumeMounts"].append({"name": "second-store", "mountPath": MOUNT, "readOnly": True})
    environ = {each["name"]: each["value"] for each in own_container["env"] if "value" in each}
    environ["EMPORIUM_OPERATOR_TOKEN_FILE"] = f"{MOUNT}/operator-token"
    container["env"].append({"name": variable, "value": json.dumps(environ)})

    client = {"matchLabels": pod["metadata"]["labels"]}
    store = {"matchLabels": {"app.kubernetes.io/instance": second.release}}
    for policy in own_permissions:
        if (
            policy["kind"] == "NetworkPolicy"
        ):  # otherwise no pod is isolated, and none must become so
            ingress = {"podSelector": store, "ingress": [{"from": [{"podSelector": client}]}]}
            metadata = policy["metadata"] | {"name": policy["metadata"]["name"] + "-ingress"}
            permissions.append(policy | {"metadata": metadata, "spec": ingress})
            permissions.append(policy | {"spec": policy["spec"] | {"podSelector": client}})
