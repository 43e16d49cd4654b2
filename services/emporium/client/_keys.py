"""Converts and checks the idempotency keys that callers pass."""

from emporium.client._paths import text_of
from emporium.client.outcomes import MALFORMED, Refused
from emporium.core.contracts.rules.text import KEY_FORM, KEY_RULE


def key_text(request_id: object) -> str:
    """The key as the store sees it, or an empty string for no key. An HTTP header loses surrounding
    whitespace, but a blank key stays, so that it is rejected instead of replaced."""
    text = text_of(request_id or "")
    return text.strip() or text


def rejection(key: str) -> Refused | None:
    """The outcome for a key that no release accepts, and that has therefore never taken effect."""
    if not key or KEY_FORM.fullmatch(key):
        return None
    shown = repr(key[:15]) + ("..." if key[15:] else "")  # too short to reveal a valid key
    return Refused(key, MALFORMED, f"request_id {KEY_RULE}, not {shown} ({len(key)} characters)")
