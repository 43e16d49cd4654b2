"""Clients that are generated from a running store's OpenAPI document.

Each program takes the store's URL, `create` or `change`, an item id and the fields as JSON. It
reads the token from TOKEN, and prints the response's status.
"""

import json
import os
import shutil
import subprocess
from pathlib import Path

from emporium.client.catalog import with_removals
from tests.ways_in.matrix import CHANGES, ITEMS, NotWrittenError, Way

TESTS = Path(__file__).parents[1]


def _run(directory, *words, **variables):
    done = subprocess.run(
        words,
        cwd=directory,
        env=os.environ | variables,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


class _GeneratedClient(Way):
    program = ()

    def __init__(self, store, directory):
        self._store, self._directory = store, directory
        (directory / "openapi.json").write_text(json.dumps(store.client.get("/v1/openapi.json")))

    def _send(self, action, item, fields):
        words = (*self.program, self._store.url, action, item, json.dumps(fields))
        status = int(_run(self._directory, *words, TOKEN=self._store.manage_token))
        if status >= 300:
            raise NotWrittenError(status)

    def create(self, item, fields):
        self._send("create", item, fields)

    def change(self, item, name, value):
        self._send("change", item, with_removals({name: value}))


class GoClient(_GeneratedClient):
    """From oapi-codegen with its default options."""

    program = ("./client",)

    def __init__(self, store, directory):
        super().__init__(store, directory)
        shutil.copytree(TESTS / "go", directory, dirs_exist_ok=True)
        generate = ("oapi-codegen", "-package", "main", "-o", "shop.go", "openapi.json")
        _run(directory, "go", "tool", *generate, GOFLAGS="-trimpath")
        _run(directory, "go", "build", "-trimpath", "-buildvcs=false", "-o", "client")


class TypeScriptClient(_GeneratedClient):
    """From openapi-typescript. Types are gone at run time, so the compiler checks the samples."""

    program = ("node", "client.js")

    def __init__(self, store, directory, installed):
        super().__init__(store, directory)
        for name in ("node_modules", "package.json"):
            (directory / name).symlink_to(installed / name)
        bodies = [("ItemChange", with_removals({name: value})) for _, name, value in CHANGES]
        bodies += [("NewItem", {"item": name, **fields}) for name, fields in ITEMS.items()]
        checks = [f'({json.dumps(body)}) satisfies Schemas["{name}"];\n' for name, body in bodies]
        source = (TESTS / "typescript/client.ts").read_text()
        (directory / "client.ts").write_text(source + "".join(checks))
        _run(directory, "node_modules/.bin/openapi-typescript", "openapi.json", "-o", "shop.d.ts")
        options = ("--strict", "--target", "es2022", "--module", "nodenext")
        _run(directory, "node_modules/.bin/tsc", *options, "client.ts")
