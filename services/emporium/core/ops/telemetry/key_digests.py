"""Replaces idempotency keys with digests in logs and traces."""

import hashlib
import re
from typing import Final

_POSSIBLE_KEY: Final = re.compile(r"[A-Za-z0-9._:-]{16,}")


def key_digest(key: str) -> str:
    """A short SHA-256 digest of the key; empty for an empty key."""
    return key and "sha256:" + hashlib.sha256(key.encode()).hexdigest()[:16]


def without_keys(text: str) -> str:
    """The text with a digest in place of every word that could be a key."""
    return _POSSIBLE_KEY.sub(lambda found: key_digest(found[0]), text)
