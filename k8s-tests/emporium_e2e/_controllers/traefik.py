"""Traefik as the Ingress controller of one namespace."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from emporium_e2e._controllers.process import Fabric
from emporium_e2e.client import wait_until
from emporium_e2e.workload import START_S
from emporium_tools.install import provide

KINDS: Final = (
    *("IngressRoute", "IngressRouteTCP", "IngressRouteUDP", "Middleware", "MiddlewareTCP"),
    *("ServersTransport", "ServersTransportTCP", "TLSOption", "TLSStore", "TraefikService"),
)
"""Traefik reads none of its custom resources until all are defined."""


@contextmanager
def traefik(fabric: Fabric, namespace: str) -> Iterator[str]:
    """Serve the namespace's Ingresses that have no class. Yields the base URL in the fabric."""
    fabric.define("traefik.io/v1alpha1", *KINDS)
    address = f"127.0.0.1:{fabric.free_port()}"
    options = (
        *("--global.checknewversion=false", "--global.sendanonymoususage=false"),
        f"--entrypoints.web.address={address}",
        f"--providers.kubernetesingress.namespaces={namespace}",
        f"--providers.kubernetescrd.namespaces={namespace}",
        *("--ping.entrypoint=web", "--log.level=INFO", "--log.nocolor"),
    )
    with fabric.running("traefik", (provide("traefik"), *options)):
        url = f"http://{address}"
        wait_until("Traefik responds", START_S, lambda: fabric.request("GET", f"{url}/ping").ok)
        yield url
