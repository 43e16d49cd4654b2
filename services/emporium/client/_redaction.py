"""Redacts idempotency keys from error messages, because a public edition accepts an order's key
as a credential."""

import re


def without_keys(text: str) -> str:
    """Replace the idempotency keys in a URL or in the `repr` of a document with "...", because
    error messages end up in logs."""
    text = re.sub(r"""('request_id': )(['"])(\\.|[^\\])*?\2""", r"\1...", text)
    text = re.sub(r"""\b(Bearer|Basic) [^\s'"]+""", r"\1 ...", text)  # a gateway may echo headers
    return re.sub(r"(\?request_id=|/v1/purchases/)\S*", r"\1...", text)
