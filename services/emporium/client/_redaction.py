"""An order's key is a credential, and error messages end up in logs."""

import re


def without_keys(text: str) -> str:
    """A URL, or the `repr` of a document, for an error message."""
    text = re.sub(r"""('request_id': )(['"])(\\.|[^\\])*?\2""", r"\1...", text)
    return re.sub(r"(\?request_id=|/v1/purchases/)\S*", r"\1...", text)
