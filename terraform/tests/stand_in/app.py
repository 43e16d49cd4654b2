"""Directs each request: this package answers what moto's EKS lacks, moto the rest."""

import io
import re
from collections.abc import Callable, Iterable
from typing import Any, Final
from urllib.parse import parse_qs, unquote

from moto.server import DomainDispatcherApplication, create_backend_app
from werkzeug.wrappers import Request, Response

from stand_in import eks_versions, s3_control
from stand_in.answers import sent
from stand_in.eks_memory import OK, Memory
from stand_in.eks_parts import Parts

PARTS: Final = re.compile(
    r"/clusters/([^/]+)/(addons|access-entries|pod-identity-associations)(?:/(.+))?"
)
CLUSTER: Final = re.compile(r"/clusters/([^/]+)")


class StandIn:
    """The WSGI application."""

    def __init__(self) -> None:
        self._moto = DomainDispatcherApplication(create_backend_app)
        self._parts = Parts()
        self._memory = Memory()
        self._responses: dict[tuple[str, str], Response] = {}  # by path and client request token

    def __call__(self, environ: dict[str, Any], start: Callable[..., Any]) -> Iterable[bytes]:
        """Answer one request."""
        # Not PATH_INFO: names of principals and policies have slashes in them, sent as %2F.
        raw = environ.get("REQUEST_URI") or environ.get("RAW_URI") or environ["PATH_INFO"]
        path, _, query = raw.partition("?")
        if path == "/addons/supported-versions":
            asked = parse_qs(query)
            version = asked.get("kubernetesVersion", [eks_versions.DEFAULT])[0]
            return self._parts.supported(asked.get("addonName", []), version)(environ, start)
        if arn := path.partition("/v20180820/tags/")[2]:
            return s3_control.list_tags(unquote(arn))(environ, start)
        if path.startswith("/mock/"):
            return self._memory.control(path.split("/")[2:])(environ, start)
        if path == "/cluster-versions":
            return eks_versions.describe(Request(environ))(environ, start)
        if path.startswith("/clusters"):
            return self._once(Request(environ), path)(environ, start)
        return self._moto(environ, start)

    def _once(self, request: Request, path: str) -> Response:
        """Like EKS, repeat the response to a request that succeeded with the same token."""
        key = path, sent(request).get("clientRequestToken", "")
        if key in self._responses:
            return self._responses[key]
        if found := PARTS.fullmatch(path):
            rest = [unquote(part) for part in found[3].split("/")] if found[3] else []
            response = self._parts.kinds[found[2]](request, found[1], rest)
        else:
            response = self._mended(request, path)
        if key[1] and response.status_code == OK:
            response.make_sequence()
            self._responses[key] = response
        return response

    def _mended(self, request: Request, path: str) -> Response:
        """moto's answer about clusters and node groups, with corrections."""
        environ = request.environ
        environ["wsgi.input"] = io.BytesIO(request.get_data(cache=True))
        if response := self._memory.intercept(request):
            return response
        answer = self._memory.mend(request, Response.from_app(self._moto, environ))
        gone = CLUSTER.fullmatch(path)
        if gone and request.method == "DELETE" and answer.status_code == OK:
            self._parts.forget(gone[1])
        return answer
