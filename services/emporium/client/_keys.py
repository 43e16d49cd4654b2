"""Converts and checks the idempotency keys that callers pass."""

from emporium.client._paths import text_of
from emporium.client.outcomes import MALFORMED, Refused
from emporium.core.contracts.rules.text import KEY_FORM, KEY_RULE


def key_text(request_id: object) -> str:
    """The key as the store sees it, or an empty string for None. An HTTP header loses surrounding
    whitespace, but a blank key stays, so that its rejection shows it."""
    text = text_of(request_id)
    return text.strip() or text


def rejection(request_id: object, name: str = "request_id") -> Refused | None:
    """The outcome for a key that no release accepts, and that has therefore never taken effect."""
    if request_id is None or KEY_FORM.fullmatch(key := key_text(request_id)):
        return None
    if not key:
        return Refused(key, MALFORMED, f"{name} is empty; pass a key, or omit the argument")
    shown = repr(key[:15]) + ("..." if key[15:] else "")  # too short to reveal a valid key
    return Refused(key, MALFORMED, f"{name} {KEY_RULE}, not {shown} ({len(key)} characters)")
