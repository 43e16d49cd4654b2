"""Counts the Python calls of a process.

A copy of this file named `sitecustomize` runs in every process of a store. That store may run the
code of any git commit, so this module imports nothing from `emporium`.
"""

import json
import os
import signal
import sys
from collections import defaultdict
from pathlib import Path
from types import CodeType, FrameType
from typing import Final

REPORT: Final = signal.SIGPROF
"""The signal that makes a process write its counts to PID.json, next to `sitecustomize.py`."""

_counts: defaultdict[tuple[str, str], int] = defaultdict(int)


def _count(code: CodeType, _offset: int) -> None:
    _counts[code.co_filename, code.co_qualname] += 1


def _report(_number: int, _frame: FrameType | None) -> None:
    draft = Path(__file__).with_name(str(os.getpid()))
    draft.write_text(json.dumps([*_counts.copy().items()]), "utf-8")
    draft.rename(draft.with_suffix(".json"))


def _install() -> None:
    signal.signal(REPORT, _report)
    tool, event = sys.monitoring.PROFILER_ID, sys.monitoring.events.PY_START
    sys.monitoring.use_tool_id(tool, "call counts")
    sys.monitoring.register_callback(tool, event, _count)
    sys.monitoring.set_events(tool, event)


if __name__ == "sitecustomize":
    _install()
