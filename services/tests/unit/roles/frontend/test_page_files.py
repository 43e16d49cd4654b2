"""The page and its files as the frontend serves them; `tests/browser` runs them in a browser."""

import gzip
import posixpath
import re

import pytest

from tests.support.in_memory.frontend import Frontend, make_frontend


@pytest.mark.parametrize("view", ["cluster", "sale"])
def test_the_web_ui_loads_only_its_own_files_under_a_strict_content_security_policy(
    shop: Frontend, view: str
) -> None:
    answer = shop.client.get(f"/?view={view}")
    text = answer.get_data(as_text=True)
    assert answer.content_type == "text/html; charset=utf-8"
    assert not re.search(r"https?://|<style|<script>|<[^>]*\s(?:on\w+|style)=", text)
    policy = answer.headers["Content-Security-Policy"]
    assert "default-src 'none'; script-src 'self'; style-src 'self'" in policy
    assert "unsafe" not in policy
    files = re.findall(r'(?:src|href)="(page/[^"]+)"', text)
    kinds = {shop.client.get(file).content_type.partition(";")[0] for file in files}
    assert {"text/javascript", "text/css"} <= kinds
    scripts = {file for file in files if file.endswith(".js")}
    imported = {
        posixpath.normpath(f"{file}/../{name}")
        for file in scripts
        for name in re.findall(r'from "(.+)";', shop.client.get(file).text)
    }
    assert len(scripts - imported) == 1
    assert imported <= scripts  # the browser asks for all of them at once


@pytest.mark.parametrize(("edition", "view"), [("shop", "sale"), ("toys", "cluster")])
def test_the_default_view_depends_on_the_edition_and_an_unknown_view_is_rejected(
    edition: str, view: str
) -> None:
    client = make_frontend(edition=edition).client
    pages = {each: client.get(f"/?view={each}").data for each in ("sale", "cluster")}
    assert pages["sale"] != pages["cluster"]
    assert client.get("/").data == pages[view]
    assert client.get("/?view=other").json["field"] == "view"


def test_a_static_file_has_a_strong_etag_and_a_matching_request_gets_304(shop: Frontend) -> None:
    first = shop.client.get("/page/main.js")
    tag = first.headers["ETag"]
    again = shop.client.get("/page/main.js", headers={"If-None-Match": tag})
    assert (again.status_code, again.data) == (304, b"")
    assert not tag.startswith("W/")
    assert shop.client.get("/page/main.js", headers={"If-None-Match": '"x"'}).data == first.data


def test_a_file_is_compressed_only_for_a_client_that_accepts_gzip(shop: Frontend) -> None:
    """Each encoding has its own ETag, so a cache never confuses them."""
    packed, plain = (
        shop.client.get("/page/style.css", headers={"Accept-Encoding": accepted})
        for accepted in ("gzip, br", "gzip;q=0")
    )
    assert packed.headers["Content-Encoding"] == "gzip"
    assert gzip.decompress(packed.data) == plain.data
    assert packed.headers["ETag"] != plain.headers["ETag"]
    assert plain.headers["Vary"] == "Accept-Encoding"


@pytest.mark.parametrize("file", ["", "none.js", "../app.py", "%2e%2e/app.py", "/etc/passwd"])
def test_unknown_files_and_paths_outside_the_web_ui_directory_get_404(
    shop: Frontend, file: str
) -> None:
    assert shop.client.get(f"/page/{file}").status_code == 404


@pytest.mark.parametrize("query", ["utm_source=mail", "fbclid", "a=%ff&", "a=1&" * 20])
def test_the_web_ui_ignores_unknown_query_parameters(shop: Frontend, query: str) -> None:
    """Other sites add tracking parameters to links."""
    assert shop.client.get(f"/?{query}&view=sale").data == shop.client.get("/?view=sale").data
