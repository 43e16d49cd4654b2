"""Substring search over the ids, titles and topics of all items.

The normalized text is kept in blocks with one line per item, so that `str` methods do the scanning.
A block that lacks one of the words is skipped without being split.
"""

from collections.abc import Iterator
from typing import Final

from emporium.core.contracts.rules.folding import folded

BLOCK_ITEMS: Final = 256
PENDING_EDITS: Final = 32
"""A block is rebuilt after this many edits, or when it is searched."""
MAX_WORK: Final = 30_000_000
"""The bytes that one query may scan: several passes over 100,000 typical items."""
_LINE_WORK: Final = 16  # the overhead of testing one line, in bytes


class SearchIndex:
    """The searchable text of each item, by its position in the catalog."""

    def __init__(self) -> None:
        self._blocks: list[str] = []
        self._edits: dict[int, dict[int, str]] = {}  # new lines, by block and offset
        self._count = 0

    def put(self, place: int, item: str, title: str, topic: str) -> None:
        """Replace the text at `place`, or append it if that is the next position."""
        line = _normalized(f"{item} {title}\t{topic}\t")
        block, offset = divmod(place, BLOCK_ITEMS)
        if place < self._count:
            edits = self._edits.setdefault(block, {})
            edits[offset] = line
            if len(edits) >= PENDING_EDITS:
                self._rebuild(block)
            return
        self._count += 1
        if offset:
            self._blocks[block] += "\n" + line
        else:
            self._blocks.append(line)

    def _rebuild(self, block: int) -> int:
        """Merge the block's pending edits into its text, and return the cost in bytes scanned."""
        lines = self._blocks[block].split("\n")
        for offset, line in self._edits.pop(block).items():
            lines[offset] = line
        self._blocks[block] = "\n".join(lines)
        return 2 * len(self._blocks[block])

    def scan(self, text: str, topic: str, first: int) -> Iterator[tuple[list[int], int]]:
        """For each block, yield the positions from `first` on whose items contain every word of
        `text`, and the position after the block. A nonempty `topic` must match too, ignoring case
        and accents. Stops early after scanning `MAX_WORK` bytes."""
        words = sorted(dict.fromkeys(map(_normalized, text.split())), key=len, reverse=True)
        if topic:
            words.append(_normalized(f"\t{topic}\t"))
        work = 0
        for block in range(first // BLOCK_ITEMS, len(self._blocks)):
            start = block * BLOCK_ITEMS
            work += self._rebuild(block) if block in self._edits else 0
            offsets, cost = _matches(self._blocks[block], words)
            yield [start + each for each in offsets if start + each >= first], start + BLOCK_ITEMS
            work += cost
            if work > MAX_WORK:
                return


def _matches(block: str, words: list[str]) -> tuple[list[int], int]:
    """Return the numbers of the lines that contain all words, and the cost in bytes scanned. A word
    that rules out the block moves to the front of `words`, because it will probably rule out the
    next block too."""
    work = 0
    for position, word in enumerate(words):
        found = block.find(word)
        if found < 0:
            words.insert(0, words.pop(position))
            return [], work + len(block)
        work += found + 8 * _LINE_WORK
    lines = left = block.split("\n")
    line_work = _LINE_WORK + len(block) // len(lines)
    for position, word in enumerate(words):
        work += len(left) * line_work
        left = [line for line in left if word in line]
        if not left:
            words.insert(0, words.pop(position))
            return [], work
    matched = set(left)
    work += 4 * len(lines) * line_work
    return [offset for offset, line in enumerate(lines) if line in matched], work


def _normalized(text: str) -> str:
    """The text case-folded and without accents, as a string with one character per UTF-8 byte.
    Python stores all characters of a string at the width of the widest, so a single emoji would
    otherwise quadruple the memory of its block."""
    text = folded(text).replace("\n", " ")
    return text if text.isascii() else text.encode("utf-8", "surrogatepass").decode("latin-1")
