"""The rights of a release's accounts, as the API server says them (`kubectl auth can-i --list`)."""

import json
from typing import Final

from emporium_e2e.workload import PODS, STORE, Shop

Right = tuple[str, str, str, str]
"""Verb, API group, resource and name; an empty name: any."""
GROUPS: Final = ("catalog", "order")
_REPLICAS: Final = [f"{STORE}-{role}-{n}" for role in GROUPS for n in range(PODS[role])]
MATRIX: Final[dict[str, set[Right]]] = {
    **{role: set[Right]() for role in PODS},
    "client": {
        *((verb, "", "pods", "") for verb in ("get", "list", "delete")),
        ("get", "", "pods/log", ""),
        *(("patch", "apps", "statefulsets/scale", f"{STORE}-{role}") for role in PODS),
    },
    "backup": {
        *(("get", "apps", "statefulsets", f"{STORE}-{role}") for role in GROUPS),
        *(("get", "", "persistentvolumeclaims", f"data-{pod}") for pod in _REPLICAS),
        *((verb, "", "pods/exec", pod) for pod in _REPLICAS for verb in ("get", "create")),
    },
}
"""The rights of each role's account, with the scenario job and the backups on."""


def rights_of(shop: Shop, role: str) -> set[Right]:
    """The rights of a role's account in its namespace, beyond those of every account."""
    return _rights(shop, f"{STORE}-{role}") - _rights(shop, "default")


def _rights(shop: Shop, name: str) -> set[Right]:
    account = f"system:serviceaccount:{shop.namespace}:{name}"
    review = {
        "apiVersion": "authorization.k8s.io/v1",
        "kind": "SelfSubjectRulesReview",
        "spec": {"namespace": shop.namespace},
    }
    output = shop.kubectl.raw(
        *("create", f"--as={account}", "--filename=-", "--validate=false", "--output=json"),
        stdin=json.dumps(review).encode(),
    )
    return {
        (verb, group, resource, name)
        for rule in json.loads(output)["status"]["resourceRules"]
        for group in rule["apiGroups"]
        for verb in rule["verbs"]
        for resource in rule["resources"]
        for name in rule.get("resourceNames") or [""]
    }
