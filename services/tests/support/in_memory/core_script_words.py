"""The state machine of the core's scripts and tests."""

import json
from collections.abc import Container, Sequence

from emporium.core.replication.snapshots.rows import NoTable, Rows, RowTable
from emporium.core.replication.state_machine import Outcome, Section


def _numbers_of(previous: str, texts: Sequence[str]) -> list[str]:
    """The keys of words: their numbers, which the rows begin with."""
    first, *numbers = [int(text.split(maxsplit=1)[0]) for text in (previous or "0", *texts)]
    if numbers != list(range(first + 1, first + 1 + len(numbers))):
        raise ValueError(f"{numbers} don't follow {first}")
    return [str(number) for number in numbers]


class Words:
    """A state machine that keeps words in their order. Each is a row."""

    stamp = 0

    def __init__(self, table: RowTable | None = None) -> None:
        self.rows = Rows(NoTable() if table is None else table, _numbers_of)

    @property
    def words(self) -> list[str]:
        """All of them."""
        texts = self.rows.after(0, self.rows.length, self.rows.length)
        return [text.partition(" ")[2] for text in texts]

    def _add(self, word: str) -> None:
        number = self.rows.length + 1
        self.rows.append(str(number), f"{number} {word}")

    def start(self, data: str) -> tuple[str, ...]:
        """The words of the data set; it is {} where there is none."""
        self.rows.clear()
        for word in json.loads(data):
            self._add(word)
        return ()

    def apply(self, index: int, command: str) -> Outcome:
        """One more word; the fact is how many there are."""
        self._add(command)
        return Outcome(f"{index}: {self.rows.length} words")

    def head(self) -> str:
        """How many words there are, in a text of several parts."""
        return json.dumps(["head " * 40, self.rows.length])

    def sections(self, _stored: Container[str]) -> tuple[str, Sequence[Section]]:
        """The head as one."""
        return self.head(), ()

    def resume(self, head: str) -> None:
        """Other words."""
        self.rows.resume(json.loads(head)[1])
