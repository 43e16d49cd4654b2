"""A constant that `emporium.local.ports` exported in earlier releases."""

__all__ = ["LISTENING"]

LISTENING = "0A"  # the state of a listening socket in /proc/net/tcp
