"""A constant of the released `emporium.local.ports`."""

__all__ = ["LISTENING"]

LISTENING = "0A"  # the state of a listening socket in /proc/net/tcp
