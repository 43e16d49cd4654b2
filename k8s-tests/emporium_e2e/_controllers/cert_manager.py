"""cert-manager's controllers for one namespace, without its webhook and ClusterIssuers."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from emporium_e2e._controllers.process import Fabric
from emporium_e2e.workload import INSTALL_S
from emporium_tools.go_build import module_directory
from emporium_tools.install import provide

NAME: Final = "cert-manager"
MODULE: Final = "github.com/cert-manager/cert-manager"


@contextmanager
def cert_manager(fabric: Fabric, namespace: str) -> Iterator[None]:
    """Issue the namespace's Certificates. The first use compiles the program."""
    command = (provide(NAME), f"--namespace={namespace}")
    definitions = module_directory(NAME, MODULE) / "deploy" / "crds"
    files = [f"--filename={path}" for path in definitions.glob("cert-manager.io_*.yaml")]
    fabric.kubectl.text("apply", "--server-side", *files, deadline_s=INSTALL_S)
    fabric.kubectl.text("wait", "--for=condition=Established", *files)
    with fabric.running(NAME, command):
        yield
