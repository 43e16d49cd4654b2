"""Writes each edition's OpenAPI document to a directory, and lists them for openapi-typescript."""

import json
import sys
from pathlib import Path

from emporium.editions import OURS, find_edition
from emporium.roles.frontend.api.openapi import document

directory, apis = Path(sys.argv[1]), {}
for name in OURS:
    (directory / f"{name}.json").write_text(json.dumps(document.document(find_edition(name))))
    apis[name] = {"root": f"{name}.json", "x-openapi-ts": {"output": f"{name}.d.ts"}}
(directory / "redocly.yaml").write_text(json.dumps({"apis": apis}))
