"""Keeps an error in a statistic, metric, trace or log from failing the work that it describes."""

import functools
from collections.abc import Callable
from contextlib import suppress

from emporium.core.ops.telemetry import logs

_log = logs.logger("telemetry")


def best_effort[**P, T](function: Callable[P, T]) -> Callable[P, T | None]:
    """Make the function log an error and return None, instead of raising it."""

    @functools.wraps(function)
    def guarded(*arguments: P.args, **options: P.kwargs) -> T | None:
        try:
            return function(*arguments, **options)
        except Exception:  # noqa: BLE001 (logged)
            with suppress(Exception):  # the log may be what has failed
                _log.exception("cannot record telemetry")
            return None

    return guarded
