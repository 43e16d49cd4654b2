"""Processes connect only if they agree on the decimal places of prices."""

import socket

import pytest

from emporium.core.net.decimals_proof import PricedCredentials
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import FrameError, Peer
from emporium.core.net.handshake import Handshake
from emporium.core.net.streams import Credentials

YEN, EURO = (PricedCredentials((b"secret",), decimals=each) for each in (0, 2))
ROTATING = PricedCredentials((b"new", b"secret"), decimals=0)


def connect(acceptor, connector):
    """Run both sides of a handshake."""
    catalog, (left, right) = Peer("catalog", 0), socket.socketpair()
    with left, right:
        sides = (
            Handshake(left, catalog, acceptor, FaultTable("catalog-0")),
            Handshake(right, Peer("order", 0), connector, FaultTable("order-0"), catalog),
        )
        for stream in [side.advance() for side in sides * 2][2:]:
            stream.close("done")
            stream.release()


@pytest.mark.parametrize("other", [YEN, ROTATING])
def test_peers_connect_if_their_price_decimals_match(other):
    connect(YEN, other)
    connect(other, YEN)


@pytest.mark.parametrize(
    ("other", "reason"), [(EURO, "PRICE_DECIMALS"), (Credentials((b"other",)), "secret")]
)
def test_a_handshake_error_says_whether_the_price_decimals_or_the_secrets_differ(other, reason):
    """Either side may have the wrong value."""
    for sides in ((YEN, other), (other, YEN)):
        with pytest.raises(FrameError, match=reason):
            connect(*sides)
