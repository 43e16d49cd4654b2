"""The base Flask app of every role."""

from flask import url_for

from emporium.core.http.web import web
from emporium.core.http.web.application import make_app


def test_an_edition_can_build_the_urls_of_its_routes():
    """`url_for` works, although routes are registered without their URL builders."""
    app = make_app(__name__, web.Limits(2_048, "", faults=False))
    app.add_url_rule("/plants/<rule>", "plant", lambda rule: rule)
    with app.test_request_context():
        assert url_for("plant", rule="a b", page=2) == "/plants/a%20b?page=2"
        assert url_for("plant", rule="c") == "/plants/c"
