"""Generates options and table cells for item and order attributes, such as `on_sale`."""

import argparse
from collections.abc import Iterable, Mapping
from functools import partial
from typing import Any

from emporium.core.contracts.rules.attribute_kinds import Attribute, Kind, json_values


class _Merge(argparse.Action):
    """An argparse action that merges the values of a repeated option, such as `--uses`, into one
    mapping."""

    def __call__(self, _: object, namespace: object, values: Any, *_option: object) -> None:
        earlier = getattr(namespace, self.dest) or {}
        if repeated := earlier.keys() & set(values):
            raise argparse.ArgumentError(self, f"{min(repeated)} is given twice")
        setattr(namespace, self.dest, earlier | dict(values) or values)


def add_options(
    parser: argparse.ArgumentParser,
    attributes: Iterable[Attribute],
    *,
    is_new: bool = True,
    **helps: str,
) -> None:
    """Add an option for each attribute. `is_new` is false for a command that edits an item, whose
    help then says that an omitted option keeps the current value. `helps` replaces the help of the
    attributes that it names."""
    for each in attributes:
        kind, options = each.kind, dict[str, Any](action=argparse.BooleanOptionalAction)
        initial = kind.shown(each.default)
        if kind.metavar:
            options = {"type": partial(_argument, kind), "metavar": kind.metavar}
            initial = "none" if kind.sparse else str(each.default) or "none"
        if isinstance(each.default, tuple):
            options["action"] = _Merge
        on_ticket = f" (a ticket's {each.ticket_label.lower()})" if each.ticket_label else ""
        default = initial if is_new else "unchanged"
        text = f"{each.meaning}{on_ticket}{kind.hint} (default: {default})"
        text = helps.get(each.name, text)
        name = f"--{each.name.replace('_', '-')}"
        parser.add_argument(name, help=text.replace("%", "%%"), **options)


def values_of(arguments: argparse.Namespace, attributes: Iterable[Attribute]) -> dict[str, Any]:
    """Return the attributes' option values as keyword arguments for the Python client. The value of
    an omitted option is None."""
    return {each.name: getattr(arguments, each.name, None) for each in attributes}


def texts_of(values: Mapping[str, Any], attributes: Iterable[Attribute]) -> list[str]:
    """Format each attribute's value in `values` as a table cell."""
    return [each.kind.shown(values[each.name]) for each in attributes]


def default_texts(attributes: Iterable[Attribute]) -> dict[str, str]:
    """Map each attribute's name to its default value, formatted as a table cell."""
    return {each.name: each.kind.shown(each.default) for each in attributes}


def set_texts(source: object, attributes: tuple[Attribute, ...]) -> dict[str, str]:
    """Format the attributes of the item or order `source` that differ from their defaults, keyed by
    name."""
    values = json_values(source, attributes)
    return {
        each.name: each.kind.shown(values[each.name])
        for each in attributes
        if values[each.name] != each.default
    }


def _argument(kind: Kind, text: str) -> Any:
    try:
        value = kind.parse(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(f"{text!r} {error}") from None
    if value is None:
        # The user is clearing the value. Pass "", because the Python client treats None as an
        # omitted argument.
        return ""
    return value if value == kind.empty else kind.to_json(value)
