"""Sessions of `requests` that use the client's connections."""

import requests

from emporium.client._transports.connections import Adapter


def new_session(ca_file: str) -> requests.Session:
    """A session that trusts only `ca_file`, unless that is empty."""
    session, adapter = requests.Session(), Adapter(ca_file)
    for scheme in ("http://", "https://"):
        session.mount(scheme, adapter)
    return session
