"""Compares a checkout with the snapshot."""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.support.repository import PACKAGE, ROOT, SERVICES
from tests.surface import deployment, python_api, python_names, snapshot
from tests.surface.snapshot import roots, with_parents


def observe(root):
    """All entries of a checkout except its Python names."""
    inherited = {k: v for k, v in os.environ.items() if not k.startswith(("EMPORIUM_", "OTEL_"))}
    with tempfile.TemporaryDirectory(prefix="emporium-surface-") as directory:
        done = subprocess.run(
            [sys.executable, Path(__file__).with_name("probe.py")],
            cwd=directory,
            env=inherited | {"PYTHONPATH": str(root / "services")},
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
    assert done.returncode == 0, done.stderr
    return with_parents([*json.loads(done.stdout), *deployment.collect(root)])


def missing(recorded):
    """The recorded entries that the current code lacks, without their children."""
    unseen = recorded - observe(ROOT)
    return roots({e for e in unseen if e[0] != "python" or not python_names.exists(*e[1:])})


def promised():
    """The entries that must keep working."""
    return snapshot.read(snapshot.RELEASED) | snapshot.read(snapshot.SNAPSHOT)


def declared():
    """The declaration of the Python API."""
    return snapshot.leaves(snapshot.read(snapshot.API))


def undeclared():
    """The new public Python names outside the declared API."""
    known = {e for e in promised() if e[0] == "python"}
    return python_api.undeclared(SERVICES / PACKAGE, known, declared())
