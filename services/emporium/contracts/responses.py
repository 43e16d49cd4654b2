"""What an edition's routes return and raise.

`answer(value, status=200, headers=None)` is a JSON response. `NotFound(detail)` becomes a 404 in
the format of `Edition.error`.
"""

from emporium.core.http.web.web import answer
from emporium.core.ops.errors import NotFound

__all__ = ["NotFound", "answer"]
