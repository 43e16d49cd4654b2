"""One rule of what is text, wherever a title, a topic or an id comes from."""

import io
import os
import subprocess
import sys
from pathlib import Path

import pytest

from emporium.core.contracts.rules.limits import text_problem
from emporium.core.contracts.rules.text import in_a_line, is_text
from emporium.core.http.web import web
from emporium.core.ops import errors
from emporium.core.ops.telemetry import activity_log, logs
from emporium.core.ops.telemetry.activity_log import ActivityLog
from emporium.core.ops.text_files import FileError
from emporium.editions.files import parse_items

TEXTS = [
    "東京　大学",  # U+3000
    "prix : 10\u00a0€",
    "\u0645\u06cc\u200c\u062e\u0648\u0627\u0647\u0645",
    "क्\u200dष",
    "\U0001fae9\U0001f9d1\u200d\U0001f680",  # of Unicode 16, which no older Python knows
    "\U0001fbf0\U000e0067",
    "שלום \u200f(\u202b\u2067rtl\u2069\u202c)",
    "\ufeffb\u00adc\u2060",
    "\ue000private",
    "a\u0301",
    "\u3000",
]
NO_TEXTS = [
    *("a\nb", "a\rb", "a\tb", "a\x00b", "a\x1bb", "a\x7fb", "a\x85b", "a\x9bb", "a\x9fb"),
    *("a\u2028b", "a\u2029b", "a\ud800b", "a\udfffb", "a\x0bb", "a\x0cb", "a\x1cb"),
]


@pytest.mark.parametrize("text", TEXTS)
def test_texts_of_all_languages_are_texts_everywhere(text: str) -> None:
    """In a file of items, in a request, in a message to the core; and as they were written."""
    assert is_text(text, 200)
    assert web.words("topic", text, 200) == text
    assert text_problem("item", text) is None
    (item,) = parse_items(f"init,1,3,10,{text},{text}\r\n")
    assert (item.topic, item.title) == (text, text)


@pytest.mark.parametrize("text", NO_TEXTS)
def test_control_characters_and_line_breaks_are_refused_everywhere(text: str) -> None:
    """Whatever would end a line, begin an escape sequence, or has no UTF-8 form."""
    assert not is_text(text, 200)
    with pytest.raises(errors.BadRequest, match="topic"):
        web.words("topic", text, 200)
    assert text_problem("item", text) is not None
    if "\n" not in text:
        with pytest.raises(FileError, match=r"f:1: topic:.*200"):
            parse_items(f"init,1,3,10,{text},b", "f")
        with pytest.raises(FileError, match=r"f:1: title:.*500"):
            parse_items(f"init,1,3,10,b,{text}", "f")


def test_a_length_is_counted_in_characters() -> None:
    """Not in bytes."""
    assert is_text("\U0001f600" * 200, 200)
    assert not is_text("\U0001f600" * 201, 200)
    assert not is_text("", 200)


def test_a_control_character_at_the_end_of_a_field_isnt_dropped() -> None:
    """It is refused there, too; blanks of other languages stay, spaces and tabs go."""
    with pytest.raises(FileError, match="title"):
        parse_items("init,1,3,10,a,b\x1f")
    (item,) = parse_items("init, 1 ,3,10,\ta ,b\u00a0 \r\n")
    assert (item.topic, item.title) == ("a", "b\u00a0")


@pytest.mark.parametrize("text", [*NO_TEXTS, *(f"a{chr(each)}b" for each in range(0x202A, 0x202F))])
def test_no_line_of_a_log_can_be_broken_or_turned_round(text: str) -> None:
    """Every character that could is shown by its number."""
    stream = io.StringIO()
    log = ActivityLog(stream, owned=False)
    log.write(f"query_by_topic,{text}")
    log.close()
    for line in (logs.quoted(text), in_a_line(text), stream.getvalue().rstrip("\n")):
        assert text not in line
        assert len(line.splitlines()) == 1
        assert line.encode() == in_a_line(line).encode()


def test_the_texts_of_a_log_stay_as_they_are() -> None:
    """But for what turns the direction round."""
    assert in_a_line("東京　大学 \U0001fae9\u200d") == "東京　大学 \U0001fae9\u200d"
    assert in_a_line("a\u202eb\u2069") == "a\\u202eb\\u2069"


def test_an_operation_log_on_a_terminal_without_utf_8_loses_no_line(tmp_path: Path) -> None:
    """What it can't show is shown by its number."""
    program = (
        f"from {activity_log.__name__} import open_log\n"
        "log = open_log('', 'catalog', 0)\nlog.write('query_by_topic,\\u6771')\nlog.close()\n"
    )
    environment = os.environ | {"PYTHONIOENCODING": "ascii"}
    done = subprocess.run(
        [sys.executable, "-c", program],
        cwd=tmp_path,
        env=environment,
        check=True,
        capture_output=True,
        timeout=60,
    )
    assert done.stdout == b"query_by_topic,\\u6771\n"
