"""The location of an archive, as settings and commands accept it."""

import re
from pathlib import Path
from typing import Final

from emporium.core.ops.config.setting_kinds import Kind

S3: Final = "s3://"
_S3_URL: Final = re.compile(r"s3://[a-z0-9][a-z0-9.-]{1,61}[a-z0-9](/(?!\.\.?(/|$))[^/]+)*/?")
_MAX_URL_BYTES: Final = 900  # S3 limits an object's whole key to 1,024 bytes


def is_url(text: str) -> bool:
    """Whether the text was meant as a URL, valid or not."""
    return bool(re.match(r"s3:|[a-z][a-z0-9+.-]*://", text, re.IGNORECASE))


def _parse(text: str) -> str:
    """Normalize a target to an S3 URL without a final slash, or to an absolute path. An empty
    string stays empty. Raises ValueError."""
    if not text.isprintable():
        raise ValueError(text)
    if is_url(text):
        if not _S3_URL.fullmatch(text) or len(text.encode()) > _MAX_URL_BYTES:
            raise ValueError(text)
        return text.rstrip("/")
    try:
        return text and str(Path(text).expanduser().absolute())
    except RuntimeError:
        raise ValueError(text) from None


TARGET: Final = Kind(
    _parse, "s3://BUCKET/PREFIX with a valid bucket name, or a directory", "TARGET"
)
