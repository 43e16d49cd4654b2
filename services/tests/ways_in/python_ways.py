"""The ways in that need only Python: the two clients, the commands and item files."""

import asyncio
import csv
import io
from contextlib import redirect_stderr, redirect_stdout

from emporium import AsyncClient, RejectedError
from emporium.cli import main as cli
from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT, TimeKind
from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES, ITEM_KINDS
from tests.ways_in.matrix import ITEMS, NEIGHBOR, NotWrittenError, Way

LABELS = {each.name: each.label for each in ITEM_ATTRIBUTES} | {
    name: name.capitalize() for name in ("id", "title", "topic", "price", "stock")
}
TICKET_LABELS = LABELS | {each.name: each.labels[-1] for each in ITEM_ATTRIBUTES}


def text_of(name, value):
    """A value as people type it. An empty text, or 0 for a limit, removes it."""
    if name == "price":
        return f"{value / 100:.2f}"
    if value == NO_OWN_LIMIT:
        return "unlimited"
    if kind := ITEM_KINDS.get(name):
        is_limit = kind.empty == 0 and not isinstance(kind, TimeKind)
        return kind.cell(kind.from_json(value)) or ("0" if is_limit else "")
    return str(value)


class BlockingClient(Way):
    """`emporium.Client`."""

    def __init__(self, store):
        self._store = store

    def _call(self, method, item, fields):
        getattr(self._store.client, method)(item, **fields)

    def create(self, item, fields):
        try:
            self._call("create_item", item, fields)
        except RejectedError as error:
            raise NotWrittenError from error

    def change(self, item, name, value):
        self._call("change", item, {name: "" if value is None else value})


class AsyncioClient(BlockingClient):
    """`emporium.AsyncClient`."""

    def _call(self, method, item, fields):
        async def call():
            async with AsyncClient(self._store.url, token=self._store.manage_token) as client:
                await getattr(client, method)(item, **fields)

        asyncio.run(call())


class Commands(Way):
    """`add-item` and `edit-item`."""

    def __init__(self, store, directory):
        (token := directory / "token").write_text(store.manage_token)
        self._store_options = ("--url", store.url, "--token-file", str(token))

    def _run(self, *words):
        with redirect_stdout(io.StringIO()) as output, redirect_stderr(output):
            code = cli.main([*words, "--yes", *self._store_options])
        if code:
            raise NotWrittenError(output.getvalue())

    def create(self, item, fields):
        self._run("add-item", item, *map(_option, fields, fields.values(), strict=True))

    def change(self, item, name, value):
        self._run("edit-item", item, _option(name, value))


def _option(name, value):
    option = name.replace("_", "-")
    if isinstance(value, bool):
        return f"--{option}" if value else f"--no-{option}"
    return f"--{option}={text_of(name, value)}"


class File(Commands):
    """`import`, of a file whose columns have these `labels`, or else the API's names."""

    def __init__(self, store, directory, labels):
        super().__init__(store, directory)
        self._path, self._labels = directory / "items.csv", labels

    def _import(self, items, *options):
        names = ["id", *next(iter(items.values()))]
        with self._path.open("w", newline="", encoding="utf-8") as file:
            writer = csv.writer(file)
            writer.writerow(self._labels.get(name, name) for name in names)
            for item, fields in items.items():
                writer.writerow([item, *map(text_of, fields, fields.values(), strict=True)])
        self._run("import", str(self._path), *options)

    def create(self, item, fields):
        self._import({item: fields})

    def change(self, item, name, value):
        items, options = {item: {name: value}}, ["--set-stock"] * (name == "stock")
        if value is None:  # a labelled column without any value is not read
            items[NEIGHBOR] = {name: ITEMS["ticket"][name]}
            if self._labels.get(name) == "Room":  # the import asks for this confirmation
                options.append("--column=uses=Room")
        self._import(items, *options)

    def offers(self, name, value):
        """An empty cell keeps a capacity."""
        return (name, value) != ("capacity", None)
