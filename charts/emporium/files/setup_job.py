"""The chart's setup Job: changes to Kubernetes objects that a manifest cannot express.

The chart embeds this file, and it uses only the standard library, so it runs in the images of
every release. Its arguments are pairs of a task name and the task's parameters as a JSON object.
"""

import base64
import http.client
import json
import os
import secrets
import ssl
import sys
from contextlib import closing
from pathlib import Path
from typing import Any

ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
Json = dict[str, Any]


def request(method: str, path: str, body: Json | None = None, patch: str = "") -> Json:
    """Call the API server. Exits on failure; the Job then retries the whole task."""
    host, port = os.environ["KUBERNETES_SERVICE_HOST"], int(os.environ["KUBERNETES_SERVICE_PORT"])
    context = ssl.create_default_context(cafile=ACCOUNT / "ca.crt")
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # Python 3.13 would reject older CAs
    headers = {
        "Authorization": f"Bearer {(ACCOUNT / 'token').read_text('ascii')}",
        "Content-Type": f"application/{patch or 'json'}",
    }
    try:
        with closing(http.client.HTTPSConnection(host, port, timeout=10, context=context)) as api:
            api.request(method, path, json.dumps(body) if body else None, headers)
            response = api.getresponse()
            text = response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        sys.exit(
            f"cannot reach the API server at {host}:{port}: {error}."
            " Check networkPolicy.apiServerTo and networkPolicy.apiServerPorts."
        )
    if response.status not in (http.client.OK, http.client.CREATED):
        sys.exit(f"{method} {path} failed with status {response.status}: {text}")
    return dict(json.loads(text))


def update(path: str, seen: Json, metadata: Json, **fields: Json) -> None:
    """Merge changes into an object, unless it has changed since it was seen."""
    metadata = metadata | {"resourceVersion": seen["metadata"]["resourceVersion"]}
    # Under Helm's manager name, a later upgrade or rollback has no conflicts.
    body = {"metadata": metadata, **fields}
    request("PATCH", f"{path}?fieldManager=helm", body, "merge-patch+json")


def overlap(old: dict[str, bytes], name: str, token: bytes, rotation: str) -> dict[str, bytes]:
    """The keys that keep a token's predecessor valid during a rotation."""
    accepted = f"{name}-accepted"
    if rotation == "none":  # the key stays, because pods that mount it may still restart
        return {accepted: token} if accepted in old else {}
    # The old token is the published token or, after the switch, the last accepted token.
    known = [line for key in (name, accepted) for line in old.get(key, b"").splitlines()[-1:]]
    lines = [token, *(line for line in known if line != token)][:2]
    # Its generation stays, so that the rotation can be reverted.
    kept = {key: old[key] for key in old if key.startswith(f"{name}-") and old[key] in lines}
    return kept | {accepted: b"\n".join(lines), name: lines[-1] if rotation == "prepare" else token}


def secret_data(
    stored: dict[str, str], internal: list[str], tokens: Json, marker: str, rotation: str
) -> Json:
    """The merge patch that keeps or generates the wanted generations and removes the others.

    `internal` has the keys of the internal secret's generations, newest first. `tokens` maps the
    key that clients read to the key of its generation.
    """
    old = {key: base64.b64decode(value) for key, value in stored.items()}
    wanted = {"internal": internal} | {name: [key] for name, key in tokens.items()}
    generations, new = [], {}
    for name, keys in wanted.items():
        found = [key for key in old if key.startswith(f"{name}-")]
        if not found:  # a user may have supplied the value
            old |= zip(keys, old.get(name, b"").splitlines(), strict=False)
        generations += found
        new |= {key: old.get(key) or secrets.token_hex(24).encode() for key in keys}
        new[name] = b"\n".join(new[key] for key in keys)
    for name in tokens:
        new |= overlap(old, name, new[name], rotation)
    if marker:
        new[marker] = b"true"
    encoded = {key: base64.b64encode(value).decode() for key, value in new.items()}
    return dict.fromkeys(generations) | encoded


def ensure_secret(
    metadata: Json, internal: list[str], tokens: Json, marker: str, rotation: str
) -> None:
    """Create the Secret if it is absent, and bring it to the wanted generations."""
    name = metadata["name"]
    path = f"/api/v1/namespaces/{metadata['namespace']}/secrets/{name}"
    # Unlike a POST, a server-side apply lets RBAC restrict `create` to one name.
    empty = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}}
    seen = request("PATCH", f"{path}?fieldManager=emporium", empty, "apply-patch+yaml")
    stored = seen.get("data", {})
    data = secret_data(stored, internal, tokens, marker, rotation)
    update(path, seen, metadata, data=data)
    changed = sorted(key for key in data if data[key] != stored.get(key))
    print(f"secret/{name}: {'updated ' + ', '.join(changed) if changed else 'unchanged'}")


def keep_secret(namespace: str, name: str) -> None:
    """Keep Helm from deleting a Secret that only the previous chart rendered."""
    body = {"metadata": {"annotations": {"helm.sh/resource-policy": "keep"}}}
    request("PATCH", f"/api/v1/namespaces/{namespace}/secrets/{name}", body, "merge-patch+json")
    print(f"secret/{name}: Helm no longer manages it")


def release_replicas(namespace: str, names: list[str]) -> None:
    """Remove the ownership of spec.replicas that scaling took from Helm. No pod changes."""
    for name in names:
        path = f"/apis/apps/v1/namespaces/{namespace}/statefulsets/{name}"
        seen = request("GET", path)
        managers = seen["metadata"]["managedFields"]
        for manager in managers:
            if manager["operation"] == "Update":
                manager["fieldsV1"].get("f:spec", {}).pop("f:replicas", None)
        kept = [manager for manager in managers if manager["fieldsV1"] != {"f:spec": {}}]
        update(path, seen, {"managedFields": kept})
        print(f"statefulset/{name}: Helm can set the replica count again")


if __name__ == "__main__":
    tasks = {"keep": keep_secret, "secret": ensure_secret, "replicas": release_replicas}
    for task, parameters in zip(sys.argv[1::2], sys.argv[2::2], strict=True):
        tasks[task](**json.loads(parameters))
