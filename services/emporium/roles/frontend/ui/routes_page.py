"""Serves the web UI at `/`, and its static files under `/page/`."""

import re
from http import HTTPStatus
from typing import Literal

from flask import Blueprint, Response, request

from emporium.contracts.edition import SHOP
from emporium.core.http.web import web
from emporium.core.http.web.validation import Parameter
from emporium.core.ops import errors
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.monitor.peers import Peers
from emporium.roles.frontend.ui import page_files

HOST_NAME = re.compile(r"[A-Za-z0-9.-]{1,253}")
VIEW = Parameter[str](
    "view",
    "query",
    Literal["sale", "items", "item", "orders", "order", "cluster"],
    "The page to open; by default `sale` in the shop edition, and otherwise `cluster`",
)


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """Build the web UI's routes."""
    routes = Blueprint("page", __name__)
    files = page_files.read_files()
    first_view = "sale" if dependencies.edition.name == SHOP else "cluster"

    @routes.get("/")
    def show_page() -> Response:
        # Ignore all parameters except `view`, instead of rejecting them. The page's scripts have
        # their own parameters, and mail services add others to links.
        own = (each for each in request.query_string.split(b"&") if each.startswith(b"view="))
        view = VIEW.read(web.form_fields(b"&".join(own), VIEW.name)) or first_view
        return answer(page_files.FIRST if view == "cluster" else "staff.html")

    @routes.get("/page/<rest:file>")
    def show_file(file: str) -> Response:
        web.parameters()
        return answer(file)

    def answer(name: str) -> Response:
        if name not in files:
            raise errors.NotFound(f"the page has no file {name[:64]!r}")
        compress = request.accept_encodings["gzip"] > 0
        found = files[name].compressed if compress else files[name]
        headers = {
            **page_files.headers(_others(dependencies.observer.peers)),
            "ETag": f'"{found.tag}"',
            "Vary": "Accept-Encoding",
        }
        if request.if_none_match.contains(found.tag):
            return Response(b"", HTTPStatus.NOT_MODIFIED, headers)
        if compress:
            headers["Content-Encoding"] = "gzip"
        return Response(found.content, HTTPStatus.OK, headers, content_type=found.kind)

    return routes


def _others(peers: Peers) -> list[str]:
    """The origins of the other frontends, under the host name that the browser used. They are
    listed in the page's content security policy, which cannot name an IPv6 address, so such a host
    becomes a wildcard."""
    host = request.host.partition(":")[0]
    if host.startswith("["):
        host = "*"
    elif not HOST_NAME.fullmatch(host):
        return []
    ports = dict.fromkeys(peers.addresses[each].rpartition(":")[2] for each in peers.others)
    return [f"http://{host}:{port}" for port in ports if port.isdigit()]
