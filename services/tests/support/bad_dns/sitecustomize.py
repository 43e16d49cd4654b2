"""Gives the processes of a test store a resolver that knows only `*.test`, as loopback.

The JSON file in $BAD_DNS maps a role to `hangs` or `fails`, which applies to that role's lookups.
"""

import json
import os
import socket
import time
from pathlib import Path

from emporium.core.net import absences

FILE = Path(os.environ["BAD_DNS"])
real_getaddrinfo = socket.getaddrinfo


def _fault():
    return json.loads(FILE.read_text()).get(os.environ["EMPORIUM_ROLE"])


def _getaddrinfo(host, port, family=0, type=0, proto=0, flags=0):  # noqa: A002
    if host.endswith(".test"):
        while _fault() == "hangs":
            time.sleep(0.1)
        if _fault() == "fails":
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        host = "127.0.0.1"
    return real_getaddrinfo(host, port, family, type, proto, flags | socket.AI_NUMERICHOST)


socket.getaddrinfo = _getaddrinfo
absences.PATIENCE_MS = 3_000.0
