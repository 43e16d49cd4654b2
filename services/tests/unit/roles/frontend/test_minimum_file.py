"""A frontend follows the number of frontends in a file."""

from emporium.roles.frontend.monitor.minimum_file import follow_minimum
from emporium.roles.frontend.monitor.peers import Peers
from tests.support.waiting import eventually


def test_a_removed_frontend_is_no_longer_expected(tmp_path):
    """The frontend started with three, and the file does not exist at first."""
    peers = Peers(0, ("address",) * 6, 1000.0, 3)
    ticker = follow_minimum(tmp_path / "minimum", peers)
    try:
        (tmp_path / "minimum").write_text("2")
        ticker.wake()
        eventually(lambda: peers.minimum == 2, "the minimum follows the file")
    finally:
        ticker.stop()
