"""Long URLs do not stay in memory."""

import gc
import sys

from emporium.core.http.web import web
from emporium.core.http.web.application import make_app
from emporium.core.http.web.loop_routes import LoopRoutes


def test_a_long_path_or_query_is_not_kept():
    """Thousands of them would take over 100 MiB."""
    routes = LoopRoutes(make_app(__name__, web.Limits()), web.Limits(), None)
    path, query = "/".ljust(1_000, "x"), b"topic=".ljust(1_000, b"x")
    before = sys.getrefcount(path), sys.getrefcount(query)
    routes.line_for({"PATH_INFO": path})
    fields = web.form_fields(query, "topic")
    gc.collect()
    after = sys.getrefcount(path), sys.getrefcount(query)
    assert (after, fields) == (before, {"topic": "x" * 994})
