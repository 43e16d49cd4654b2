"""Messages that no honest peer sends: records of every kind with odd values in their fields."""

import json
import types
import typing
from random import Random
from typing import Any

from emporium.core.contracts.messages import catalog_requests, order_requests
from emporium.core.replication import messages, wire

KINDS = [
    kind
    for module in (messages, catalog_requests, order_requests)
    for kind in vars(module).values()
    if isinstance(kind, type) and issubclass(kind, wire.Record) and kind is not wire.Record
]
HUGE = 2**61
PLAIN: tuple[object, ...] = (None, True, 0, 1, -1, HUGE, 0.5, 1e300, "", "a", [], [1], ["No"], {})
WHOLE = (0, 0, 1, 1, 2, 3, 4, -1, 10, HUGE, -HUGE)
REAL = (0, 0.5, 1.0, -1.0, 1e300, -1e300, 5_000.0)
TEXTS = (
    *("", "a", "1", "2", "catalog", "order", "life-0", "life-1", "buy", "sell", "local"),
    *("linearizable", "noop", "command", "bootstrap entry", "replace", "{}", '["Take"]', "x" * 40),
)
WRONG_TYPE = 0.02
DEEPEST = 4


class Odd:
    """Makes them, from one seed."""

    def __init__(self, random: Random) -> None:
        """The same seed, the same messages."""
        self.random = random

    def record(self, kinds=KINDS) -> object:
        """What comes out of the decoder: a record, or None where the decoder refuses it."""
        try:
            return wire.decode(json.dumps(self._record(self.random.choice(kinds), 0)))
        except wire.WireError:
            return None

    def plain(self) -> object:
        """Something that is no record."""
        return self.random.choice(PLAIN)

    def _record(self, kind: type[wire.Record], depth: int) -> list[object]:
        hints = typing.get_type_hints(kind)
        fields = [hints[each] for each in kind.__struct_fields__]
        return [kind.__struct_config__.tag, *[self._value(each, depth) for each in fields]]

    def _value(self, wanted: Any, depth: int) -> object:
        origin, arguments = typing.get_origin(wanted), typing.get_args(wanted)
        if self.random.random() < WRONG_TYPE or depth > DEEPEST:
            return self.plain()
        if wanted is object or wanted is Any:
            return self._record(self.random.choice(KINDS), depth + 1)
        if isinstance(wanted, type) and issubclass(wanted, wire.Record):
            return self._record(wanted, depth + 1)
        if origin in (types.UnionType, typing.Union):
            inner = next(each for each in arguments if each is not type(None))
            return self.random.choice([None, self._value(inner, depth)])
        if origin is tuple and arguments[-1] is Ellipsis:
            count = self.random.randrange(3)
            return [self._value(arguments[0], depth + 1) for _ in range(count)]
        if origin is tuple:
            return [self._value(each, depth + 1) for each in arguments]
        scalars = {int: WHOLE, float: REAL, str: TEXTS, bool: (True, False)}
        return self.random.choice(scalars.get(wanted, PLAIN))
