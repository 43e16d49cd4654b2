"""Measures the CPU overhead per request of metrics and of disabled tracing.

Requests go to the minimal Flask app in `bare_app.py`, in this process and without a socket. A real
request does more work, so its relative overhead is smaller. Rounds with and without each feature
alternate.
"""

import statistics
import time
from typing import TYPE_CHECKING, Any, Final

from werkzeug.test import create_environ

from emporium.core.http.web.application import TRACE_FORM, Traced
from emporium.core.ops.telemetry.metrics import FrontendMetrics
from emporium.lab.bench.baselines.bare_app import create_app
from emporium.lab.bench.large_stores.scale import ScaleFigure
from emporium.lab.bench.measuring import Aim

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIApplication, WSGIEnvironment

ROUNDS, REQUESTS = 1_001, 40
WHOLE: Final = "a request"
SHARE: Final = Aim(3.0, "<= 3 %", most=True)


class Untraced(Traced):
    """The `Traced` middleware without its handling of the `traceparent` header."""

    def identify(self, environ: WSGIEnvironment) -> tuple[str, str]:
        """Use the request's `X-Request-Id` or a new id as both trace id and trace context."""
        trace_id = environ.get("HTTP_X_REQUEST_ID", "")
        if not trace_id or not TRACE_FORM.fullmatch(trace_id):
            trace_id = f"{self._prefix}-{next(self._numbers)}"
        return trace_id, trace_id


def measure() -> list[ScaleFigure]:
    """Measure a request's CPU time, and how much of it is spent on metrics and tracing."""
    app, metrics = create_app().wsgi_app, FrontendMetrics(0)
    systems: dict[str, WSGIApplication] = {
        WHOLE: Traced(app, metrics, lambda _: None),
        "metrics": Traced(app, None, lambda _: None),
        "traces that are off": Untraced(app, metrics, lambda _: None),
    }
    rounds = []
    for number in range(ROUNDS):
        order = list(systems)[:: -1 if number % 2 else 1]
        rounds.append({name: _took_us(systems[name]) for name in order})
    whole = statistics.median(each[WHOLE] for each in rounds)
    found = [ScaleFigure(WHOLE, whole, "µs", label="CPU time per request")]
    for name, label in zip(list(systems)[1:], ("metrics", "disabled tracing"), strict=True):
        part = statistics.median(each[WHOLE] - each[name] for each in rounds)
        found.append(ScaleFigure(f"of it, {name}", part, "µs", label=f"spent on {label}"))
        found.append(ScaleFigure("", part / whole * 100, "%", SHARE if "traces" in name else None))
    return found


def _start_response(_status: str, _headers: list[tuple[str, str]], _error: Any = None) -> Any:
    """Discard the status and headers."""


def _took_us(app: WSGIApplication) -> float:
    """Run one round, and return the mean CPU time per request in µs."""
    environ = create_environ("/lookup")
    began = time.thread_time()
    for _ in range(REQUESTS):
        app(environ.copy(), _start_response)
    return (time.thread_time() - began) / REQUESTS * 1e6
