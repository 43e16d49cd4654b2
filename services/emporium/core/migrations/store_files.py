"""Converts the format 1 files that `emporium up` keeps in a store's directory.

Only run.json needs conversion, because an old store.json has a subset of the current fields.
"""

from typing import Any

FORMAT = 1


def convert_run_file(content: dict[str, Any]) -> dict[str, Any]:
    """Convert the content of a format 1 run.json to this release's fields, without changing its
    `format` field. Content of any other format is returned unchanged."""
    plan = content.get("plan")
    if content["format"] != FORMAT or not isinstance(plan, dict):
        return content
    plan = {"endpoints" if name == "places" else name: value for name, value in plan.items()}
    return content | {"plan": plan, "killed": []}
