"""Names items by their titles in the texts of effects.

Whether a title is ambiguous depends on the whole preview. So a text first has a `mention` of each
item, and `with_titles` replaces them all at the end.
"""

import re
from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Final

from msgspec import structs

from emporium.core.contracts.preview.prediction import Item
from emporium.core.contracts.preview.records import Preview
from emporium.core.contracts.rules.text import in_a_line, listed

_MENTION: Final = re.compile(r"<([^<>]+)>")  # no id has these brackets


def mention(name: str) -> str:
    """A placeholder for the item with this id."""
    return f"<{name}>"


def mentions(names: Iterable[str]) -> str:
    """A list of placeholders, which is truncated if it is long."""
    return listed([*map(mention, names)])


def with_titles(preview: Preview, items: Mapping[str, Item]) -> Preview:
    """Add the titles, and put them into the texts. Equal titles are followed by their ids."""
    titles = {
        name: (name in items and items[name]["title"]) or name for name in sorted(_ids(preview))
    }
    counts = Counter(titles.values())

    def label(found: re.Match[str]) -> str:
        name, title = found[1], titles[found[1]]
        if title == name:
            return name
        return f"“{in_a_line(title)}”" + (f" ({name})" if counts[title] > 1 else "")

    effects = [structs.replace(x, text=_MENTION.sub(label, x.text)) for x in preview.effects]
    return structs.replace(preview, effects=effects, titles=titles)


def _ids(preview: Preview) -> set[str]:
    names = set(preview.available)  # includes the changed items
    for effect in preview.effects:
        names.update(effect.items, _MENTION.findall(effect.text))
    for change in preview.changes:
        if uses := change.values.get("uses"):
            names.update(uses.old or (), uses.new or ())
    return names
