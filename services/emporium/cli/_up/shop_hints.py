"""The first commands to try, which `up` prints for the shop edition."""

from __future__ import annotations

import shlex
from pathlib import Path

from emporium.local.launcher import Launcher
from emporium.local.readiness import get_json
from emporium.ops.random_ids import new_request_id


def first_steps(launcher: Launcher) -> list[str]:
    """Where staff sign in, and commands that add an item and order it. Empty once the shop has
    items."""
    folder, frontend = launcher.folder, launcher.plan.of("frontend")[0]
    _, page = get_json(frontend.host, frontend.port, "/v1/items", folder.token())
    if not isinstance(page, dict) or page.get("items") != []:
        return []

    def post(path: str, token_file: Path, key: str, body: str) -> list[str]:
        return [
            f"  curl {shlex.quote(frontend.url + path)} -H 'Content-Type: application/json' \\",
            f'    -H "Authorization: Bearer $(tail -n 1 {shlex.quote(str(token_file))})" \\',
            f"    -H 'Idempotency-Key: {key}' \\",
            f"    -d '{body}'",
        ]

    manage_file = folder.token_files["manage"]
    item = '{"item": "ticket", "price": 2500, "capacity": 100}'
    order = '{"lines": [{"item": "ticket", "quantity": 2}]}'
    return [
        f"The shop is empty. Set up a sale in the web UI at {frontend.url}/",
        f"Staff sign in there with the manage token in {manage_file}",
        f"You can also add items with {folder.command('import FILE')}, or add one:",
        *post("/v1/items", manage_file, new_request_id(), item),
        "Then place an order:",
        *post("/v1/orders", folder.sell_token_file, new_request_id(), order),
        "",
    ]
