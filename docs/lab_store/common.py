"""Addresses and helpers of the toy store in docs/teaching/fix-a-store.md. It has bugs to find."""

import json
import socket
from pathlib import Path
from typing import Any

import requests

FRONTEND = 8080
CATALOG = 8081
REPLICAS = {3: 8084, 2: 8083, 1: 8082}  # order replicas by ID; the highest reachable ID leads

Reply = tuple[dict[str, Any], int]  # a JSON body and an HTTP status

# Flask's server looks up the name of its address before it listens. That takes 35 s on some Macs.
socket.getfqdn = lambda name="": name


def call(port: int, path: str, body: object = None) -> Reply:
    """GET a path, or POST a body to it. Raises requests.ConnectionError if the service is down."""
    method = "GET" if body is None else "POST"
    with requests.Session() as session:
        session.trust_env = False  # ignore http_proxy
        response = session.request(method, f"http://127.0.0.1:{port}{path}", json=body, timeout=30)
    return response.json(), response.status_code


def error(status: int, message: str) -> Reply:
    """An error in the lab's format."""
    return {"error": {"code": status, "message": message}}, status


def load(name: str, default: Any) -> Any:
    """Read a service's database."""
    path = Path("data", name)
    return json.loads(path.read_text()) if path.exists() else default


def save(name: str, content: object) -> None:
    """Write a service's database. Renaming is atomic, so a crash cannot leave half a file."""
    draft = Path("data", f"{name}.new")
    draft.parent.mkdir(exist_ok=True)
    draft.write_text(json.dumps(content))
    draft.replace(Path("data", name))
