"""Builds a role's application with the configured edition.

This is the only module that connects roles to editions.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import NoReturn

import msgspec
from flask import Flask

from emporium.contracts.activity import InitialItem
from emporium.contracts.edition import Edition
from emporium.core.ops.config.settings import CatalogSettings, Settings
from emporium.core.ops.errors import SettingsError
from emporium.core.ops.telemetry import logs
from emporium.core.ops.text_files import FileError
from emporium.editions import EditionError, find_edition
from emporium.editions.item_files.options import ReadOptions

LARGE_FILE_BYTES = 1024 * 1024
"""An item file above this size is read only to bootstrap a new catalog group, and its items are not
kept in `edition.items`."""

_NO_OPTIONS = (
    "a replica has no command-line options: convert the file with `emporium check-items FILE"
    " --output NEW`, or set EMPORIUM_ITEMS_COLUMNS and EMPORIUM_ITEMS_OPTIONS (in the chart,"
    " itemsColumns and itemsOptions)"
)

_log = logs.logger("items")


class _ItemsOptions(msgspec.Struct, rename="camel", forbid_unknown_fields=True):
    strict: bool = True  # accepted, but has no effect
    sheet: str = ""
    round_prices: bool = False
    ignored_columns: tuple[str, ...] = msgspec.field(default=(), name="ignoreColumns")


def build(settings: Settings) -> Flask:
    """Start the configured role, and return its Flask app. Raises SettingsError, FatalError."""
    try:
        edition = find_edition(settings.edition, dialect=settings.dialect)
    except EditionError as error:
        raise SettingsError(str(error)) from error
    build_role = import_module(f"emporium.roles.{settings.role}.wsgi").build
    if isinstance(settings, CatalogSettings):
        build_role = partial(build_role, items=_initial_items(settings, edition))
    app: Flask = build_role(settings, edition)
    return app


def _initial_items(
    settings: CatalogSettings, edition: Edition
) -> Callable[[], Sequence[InitialItem]]:
    """Return a function that supplies the initial items. A small item file is read into
    `edition.items` at once, and a large file only when the function is called. Errors are deferred
    until the function is called, because a replica whose journal has the catalog must start even if
    the file is missing or invalid."""

    def read() -> tuple[InitialItem, ...]:
        try:
            return _read_items(settings, edition)
        except ValueError as error:
            raise ValueError(f"invalid item file: {error}") from None

    if not settings.items_file and settings.items_stock < 0:
        return lambda: edition.items
    with suppress(OSError):
        if settings.items_file and Path(settings.items_file).stat().st_size > LARGE_FILE_BYTES:
            return read
    try:
        edition.items = read()
    except ValueError as error:
        cause = str(error)
        _log.warning(cause)

        def fail() -> NoReturn:
            raise ValueError(cause)

        return fail
    return lambda: edition.items


def _read_items(settings: CatalogSettings, edition: Edition) -> tuple[InitialItem, ...]:
    stock = settings.items_stock if settings.items_stock >= 0 else None
    if not settings.items_file:
        return tuple(
            each if stock is None else replace(each, stock=stock) for each in edition.items
        )
    from emporium.editions.item_files import reader  # noqa: PLC0415 (see `editions.files`)
    from emporium.editions.item_files.columns.columns import checked_choices  # noqa: PLC0415

    try:
        columns = checked_choices(msgspec.json.decode(settings.items_columns or "{}", type=dict))
    except (ValueError, msgspec.DecodeError) as error:
        raise ValueError(
            f"EMPORIUM_ITEMS_COLUMNS is {settings.items_columns!r}: {error}; it must be a JSON"
            ' object such as {"price": "Retail EUR"}'
        ) from None
    try:
        further = msgspec.json.decode(settings.items_options or "{}", type=_ItemsOptions)
    except msgspec.DecodeError as error:
        raise ValueError(
            f"EMPORIUM_ITEMS_OPTIONS is {settings.items_options!r}: {error}; it must be a JSON"
            " object with any of sheet, roundPrices and ignoreColumns"
        ) from None
    options = ReadOptions(
        edition.name,
        columns,
        stock,
        ignored_columns=further.ignored_columns,
        price_decimals=settings.price_decimals,
        currency=settings.currency,
        sheet=further.sheet,
        round_prices=further.round_prices,
    )
    try:
        found = reader.read(settings.items_file, options)
    except FileError as error:
        raise FileError(f"{error}\n{_NO_OPTIONS}") from None
    for line in found.summary():
        (_log.warning if found.warnings else _log.info)(line.strip())
    return found.items
