"""Runs the item commands against a store in this process."""

import csv
import io
from contextlib import contextmanager, nullcontext

from emporium.admin.importing.item_export import exported_pages
from emporium.cli.commands.shop import edit_item, import_items, items
from emporium.core.replication.feature_levels import levels
from emporium.roles.frontend.monitor.audit import FRESH_MS
from tests.integration.selling.test_season import WiredStore
from tests.support.in_memory.frontend import TOKEN
from tests.support.in_memory.wired_frontend import WiredFrontend


class Answer(io.StringIO):
    """A terminal's input. `meanwhile` runs while the user reads the question."""

    def __init__(self, text, meanwhile):
        super().__init__(text)
        self.meanwhile = meanwhile

    def isatty(self):
        return True

    def readline(self, *_):
        self.meanwhile()
        return super().readline()


class Desk:
    """A store at a feature level, and the commands and routes that change its items."""

    def __init__(self, path, run, monkeypatch, level=levels.NEWEST, **options):
        store = WiredStore()
        store.wired = self.wired = WiredFrontend(level=level, **options)
        self.client, self.path, self._run, self._patch = store.client, path, run, monkeypatch

    def run(self, *words, code=0):
        """The output. A failed command must write nothing."""
        self.wired.wait(FRESH_MS)
        for module in (edit_item, import_items, items):
            self._patch.setattr(module, "operator_of", lambda *_: nullcontext(self.client))
        self._before = list(self.client.items())
        output = self._run(*words, code=code)
        assert not output.code or list(self.client.items()) == self._before
        return output

    def load(self, text, options="--set-stock", code=0):
        """Import a file."""
        self.path.write_text(text)
        return self.run("import", self.path, *options.split(), code=code)

    @contextmanager
    def terminal(self, answer, meanwhile=lambda: None):
        """Run commands at a terminal."""

        def interfere():
            meanwhile()
            self.wired.wait(FRESH_MS)
            self._before = list(self.client.items())

        with self._patch.context() as patch:
            patch.setenv("NO_COLOR", "1")
            patch.setattr("sys.stdin", Answer(f"{answer}\n", interfere))
            for stream in ("stdout", "stderr"):
                patch.setattr(f"sys.{stream}.isatty", lambda: True)
            yield

    def export(self, **edits):
        """The text of an export, with these cells by item."""
        text = "".join(page for page, _ in exported_pages(self.client))
        rows = csv.DictReader(text[1:].splitlines())
        writer = csv.DictWriter(out := io.StringIO(), rows.fieldnames)
        writer.writeheader()
        writer.writerows(row | edits.get(row["id"], {}) for row in rows)
        return out.getvalue()

    def request(self, method, path, body=None, key=""):
        """The response of a route."""
        headers = {"Authorization": f"Bearer {TOKEN}"} | ({"Idempotency-Key": key} if key else {})
        return self.wired.client.open(path, method=method, json=body, headers=headers)

    def available(self, *names):
        """The units that buyers are offered."""
        return [each.available for each in self.client.availability(names)]
