"""Output on terminals without UTF-8, and arguments that are not UTF-8."""

import io
import os
import sys
from pathlib import Path

import pytest

from emporium.cli import main as cli
from emporium.cli.command_table import MODULE_OF
from emporium.core.ops import terminal
from tests.support.sampling import sampled

COMMANDS = [
    (),
    ("--help",),
    ("scenarios", "--list"),
    *((name, "--help") for name in MODULE_OF),
    ("group", "force-new", "--help"),
    ("pods", "place", "--help"),
    ("status", "--data", "東京…"),
    ("status", "--data", os.fsdecode(b"\xff")),
    ("up", "--items", os.fsdecode(b"no\xffwhere"), "--data", "d"),
]
ENCODINGS = ("ascii", "latin-1", "cp437", "utf-8")


@pytest.mark.parametrize("encoding", sampled(ENCODINGS))
@pytest.mark.parametrize("words", COMMANDS, ids=lambda words: ascii(" ".join(words)))
def test_every_command_prints_on_every_terminal(
    words: tuple[str, ...], encoding: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Every encoding gets some output and no traceback."""
    raw = io.BytesIO()
    monkeypatch.chdir(tmp_path)
    for name in ("stdout", "stderr"):
        monkeypatch.setattr(sys, name, io.TextIOWrapper(raw, encoding, write_through=True))
    try:
        code = cli.main(words)
    except SystemExit as end:  # argparse's, after --help
        code = end.code if isinstance(end.code, int) else 99
    assert raw.getvalue()
    good = words[-1:] in (("--help",), ("--list",))
    assert code == (0 if good else 1 if words else 2)


def test_special_characters_have_a_form_in_ascii(monkeypatch: pytest.MonkeyPatch) -> None:
    """Other characters, and bytes that aren't text, are shown by their numbers."""
    raw = io.BytesIO()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(raw, encoding="ascii"))
    terminal.show_everything()
    sys.stdout.write("Starting … a → b ≤ c ├─ 東\udcff\U0001fae9é\n")
    sys.stdout.flush()
    assert raw.getvalue() == (b"Starting ... a -> b <= c |- \\u6771\\udcff\\U0001fae9\\xe9\n")
