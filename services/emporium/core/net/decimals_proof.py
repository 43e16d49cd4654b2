"""Prevents connections between processes that disagree on the decimal places of prices.

A non-default number of decimal places is mixed into the shared secret, so the handshake fails if
the two sides differ.
"""

import contextlib
from dataclasses import dataclass

from emporium.core.contracts.rules.price_decimals import DEFAULT_DECIMALS, MAX_DECIMALS
from emporium.core.net import frames
from emporium.core.net.streams import Credentials


@dataclass(frozen=True, slots=True)
class PricedCredentials(Credentials):
    """Credentials with the process's decimal places. Plain credentials imply the default."""

    decimals: int = DEFAULT_DECIMALS


def secrets_for(own: Credentials, decimals: int | None = None) -> tuple[bytes, ...]:
    """The handshake secrets, with `decimals` mixed in where needed. `decimals` defaults to this
    process's own setting."""
    decimals = _decimals(own) if decimals is None else decimals
    if decimals == DEFAULT_DECIMALS:
        return own.secrets
    return tuple(b"%d decimals\n%b" % (decimals, secret) for secret in own.secrets)


def proven_secret(
    own: Credentials, challenge: frames.Challenge, peer: frames.Introduction
) -> bytes:
    """Like `frames.choose_secret`, but its FrameError distinguishes a mismatch of decimal places
    from a wrong secret."""
    try:
        return frames.choose_secret(secrets_for(own), challenge, peer)
    except frames.FrameError:
        for decimals in range(MAX_DECIMALS + 1):
            with contextlib.suppress(frames.FrameError):
                frames.choose_secret(secrets_for(own, decimals), challenge, peer)
                break
        else:
            raise
    raise frames.FrameError(
        f"EMPORIUM_PRICE_DECIMALS is {decimals} at {peer.role[:20]}-{peer.replica}, but"
        f" {_decimals(own)} at {challenge.role}-{challenge.replica}; every process needs the value"
        " that the store was created with"
    )


def _decimals(own: Credentials) -> int:
    return own.decimals if isinstance(own, PricedCredentials) else DEFAULT_DECIMALS
