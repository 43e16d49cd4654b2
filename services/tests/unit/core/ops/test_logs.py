"""Structured logs."""

import io
import itertools
import logging
import re
import threading
import warnings
from collections.abc import Iterator
from unittest.mock import Mock

import pytest

from emporium.core.ops.telemetry import logs


@pytest.fixture
def out() -> Iterator[io.StringIO]:
    """What a catalog replica logs; the test runner's own logging is put back."""
    root, ours = logging.getLogger(), logging.getLogger(logs.ROOT)
    kept = (list(root.handlers), root.level, ours.level, threading.excepthook)
    stream = io.StringIO()
    logs.configure("catalog", 1, "info", stream)
    yield stream
    logging.captureWarnings(capture=False)
    root.handlers[:], root.level, ours.level, threading.excepthook = kept
    logging.getLogger(logs.ROOT).setLevel(kept[2])  # also empties the cache of levels


def test_a_line_names_time_role_id_request_and_part(out: io.StringIO) -> None:
    """One event, one line, all of its fields."""
    logs.logger("driver").info("leader begins", extra=logs.fields(epoch=4, why="death of 0"))
    assert re.fullmatch(
        r"time=\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z level=info role=catalog id=1 trace_id=-"
        r' logger=driver message="leader begins" epoch=4 why="death of 0"\n',
        out.getvalue(),
    )


def test_lines_of_a_request_carry_its_id(out: io.StringIO) -> None:
    """Within the block, in this thread, and not after it."""
    log = logs.logger("http")
    with logs.traced("abc-123"):
        log.info("asked")
        other = threading.Thread(target=log.info, args=("elsewhere",))
        other.start()
        other.join()
    log.info("done")
    ids = re.findall(r"trace_id=(\S+)", out.getvalue())
    assert ids == ["abc-123", "-", "-"]
    assert logs.trace_id() == ""


def test_a_value_cant_begin_a_line_of_its_own(out: io.StringIO) -> None:
    """What a caller sends can't forge a line, nor a field."""
    with logs.traced('x" level=error\nlevel=error'):
        logs.logger("http").info("a\x1b[2Jb\r\n", extra=logs.fields(item='1" stock=9'))
    (line,) = out.getvalue().splitlines()
    assert r'trace_id="x\" level=error\nlevel=error"' in line
    assert r'message="a\u001b[2Jb\r\n"' in line
    assert r'item="1\" stock=9"' in line


def test_lines_below_the_level_are_dropped(out: io.StringIO) -> None:
    """At info, debug lines cost a comparison."""
    logs.logger("driver").debug("step")
    assert out.getvalue() == ""


def test_an_exception_stays_in_its_line(out: io.StringIO) -> None:
    """The traceback is one more field."""
    try:
        raise KeyError("gone")
    except KeyError:
        logs.logger("driver").exception("failed")
    (line,) = out.getvalue().splitlines()
    assert "level=error" in line
    assert r"error=\"Traceback" in line or 'error="Traceback' in line
    assert "KeyError: 'gone'" in line


def test_a_thread_that_fails_says_so(out: io.StringIO) -> None:
    """Python's own report would be ten lines without a role."""
    thread = threading.Thread(target=lambda: 1 // 0, name="peer-2")
    thread.start()
    thread.join()
    (line,) = out.getvalue().splitlines()
    assert "thread=peer-2" in line
    assert "ZeroDivisionError" in line


def test_warnings_become_lines(out: io.StringIO) -> None:
    """Of Python and of other packages."""
    with warnings.catch_warnings():
        warnings.simplefilter("always")
        logging.captureWarnings(capture=False)
        logging.captureWarnings(capture=True)
        warnings.warn("old thing", stacklevel=1)
    assert "logger=py.warnings" in out.getvalue()
    assert "level=warn" in out.getvalue()


def test_an_empty_value_is_quoted() -> None:
    """So that the next field isn't taken for it."""
    assert logs.quoted("") == '""'
    assert logs.quoted(3) == "3"


def test_no_kind_of_line_fills_the_disk(out: io.StringIO) -> None:
    """A stranger can cause as many as he likes: a bounded number is written, then their count."""
    log, moment = logs.logger("internal_server"), 1_000_000.0
    for number in range(5_000):
        log.handle(line("a connection was refused: %s", (f"stranger {number}",), moment))
    lines = out.getvalue().splitlines()
    assert len(lines) == logs.LINES_A_WINDOW + 1
    assert lines[-1].endswith("more=suppressed")
    log.handle(line("something else", (), moment + 1))
    assert "something else" in out.getvalue()
    log.handle(line("and later", (), moment + logs.WINDOW_S + 2))
    *_, told, last = out.getvalue().splitlines()
    assert f"suppressed={5_000 - logs.LINES_A_WINDOW - 1}" in told
    assert 'like="a connection was refused: %s"' in told
    assert "and later" in last
    log.handle(line("a connection was refused: %s", ("again",), moment + logs.WINDOW_S + 3))
    assert "again" in out.getvalue().splitlines()[-1]


def test_texts_without_number_are_bounded_too(out: io.StringIO) -> None:
    """Lines that were put together before they were logged share one bound in the end."""
    log = logs.logger("other")
    for number in range(5_000):
        log.handle(line(f"text {number}", (), 1_000_000.0))
    assert len(out.getvalue().splitlines()) <= logs.MOST_KINDS + logs.LINES_A_WINDOW + 1


def test_the_line_that_says_why_a_process_ends_is_always_written(out: io.StringIO) -> None:
    """Whatever was said before."""
    log = logs.logger("lifecycle")
    for _ in range(logs.LINES_A_WINDOW * 2):
        log.critical("the end")
    assert len(out.getvalue().splitlines()) == logs.LINES_A_WINDOW * 2


def line(text: str, values: tuple[object, ...], moment: float) -> logging.LogRecord:
    """A warning of that moment."""
    content = {"name": "emporium.x", "levelno": logging.WARNING, "levelname": "WARNING"}
    return logging.makeLogRecord({**content, "msg": text, "args": values, "created": moment})


@pytest.mark.parametrize("size", [1, 7, logs.LINES_A_WINDOW + 1, 500])
def test_the_lines_of_a_batch_are_limited_one_by_one(size: int) -> None:
    """The first lines are written, the last of them is marked, and the summary counts the rest."""
    stream = io.StringIO()
    handler = logs.handler("catalog", 1, stream)
    lines = [Mock(stamp_ms=n, trace=f"t{n}", fields=lambda n=n: {"n": n}) for n in range(500)]
    for batch in itertools.batched(lines, size, strict=False):
        record = line("frequent", (), 0)
        vars(record).update(logs.lines(batch))
        handler.handle(record)
    handler.handle(line("later", (), logs.WINDOW_S + 1))
    *written, summary, _ = stream.getvalue().splitlines()
    expected = [(str(n), str(n)) for n in range(logs.LINES_A_WINDOW + 1)]
    assert re.findall(r"trace_id=t(\d+) .* n=(\d+)", "\n".join(written)) == expected
    assert [each for each in written if "more=suppressed" in each] == written[-1:]
    assert summary.endswith(f"suppressed={len(lines) - len(written)}")
