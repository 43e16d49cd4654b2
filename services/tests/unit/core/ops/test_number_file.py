"""A process follows a number in a file."""

from emporium.core.ops.config.number_file import follow_number
from tests.support.waiting import eventually


def test_a_number_arrives_once_its_file_exists(tmp_path):
    """The missing file does not end the thread."""
    numbers = []
    ticker = follow_number(str(tmp_path / "number"), numbers.append)
    try:
        (tmp_path / "number").write_text("2")
        ticker.wake()
        eventually(lambda: 2 in numbers, "the number arrives")
    finally:
        ticker.stop()
