"""A `ClusterClient` that records spans, used when tracing is enabled."""

from typing import Any

from emporium.core.ops.telemetry import logs
from emporium.core.ops.telemetry.tracing import Tracer, sampled
from emporium.roles.frontend.routing.cluster_client import ClusterClient


class TracedClusterClient(ClusterClient):
    """Creates a span for each call of a traced request, so each retry has its own span."""

    def __init__(self, tracer: Tracer, *parts: Any, **more: Any) -> None:
        """`parts` and `more` are passed to `ClusterClient`."""
        super().__init__(*parts, **more)
        self._tracer = tracer

    def is_traced(self) -> bool:
        """Whether the current trace is sampled."""
        return sampled(logs.trace_id())

    async def call_async(
        self,
        role: str,
        replica: int,
        payload: object,
        deadline: float,
        *,
        within_leadership: bool = False,
    ) -> tuple[object, dict[str, float]]:
        """Call one replica, within a client span if the current trace is sampled."""
        context, rest = logs.trace_id(), {"within_leadership": within_leadership}
        if not sampled(context):
            return await super().call_async(role, replica, payload, deadline, **rest)
        name = f"{role}/{type(payload).__name__}"
        with self._tracer.span(name, "client", context, target=f"{role}-{replica}"):
            return await super().call_async(role, replica, payload, deadline, **rest)
